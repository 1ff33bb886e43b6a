#include "node/kv/data/sort_key.h"

#include <algorithm>
#include <array>

#include "protocol/key_order.h"

namespace tidemark::kv {

using protocol::CompareKeys;
using protocol::IsStringKey;

namespace {

// The byte with which the SortKey of a non-string key begins, before the key's length and text.
// UTF-8 never contains this byte.
constexpr char kNonStringMarker = '\xff';

// Whether comparing the raw bytes of `key` gives the right order. It does not for strings with
// escapes.
bool SortsBytewise(std::string_view key) {
  if (!IsStringKey(key)) return key.size() <= UINT8_MAX;
  return key[1] != kNonStringMarker && !key.contains('\\');
}

// Returns a string key without its quotes, or an empty view for other keys.
std::string_view StringContents(std::string_view key) {
  return IsStringKey(key) ? key.substr(1, key.size() - 2) : std::string_view();
}

template <typename Number>
Number LoadBigEndian(const char* bytes) {
  Number number = 0;
#pragma GCC unroll 8
  for (size_t i = 0; i < sizeof number; ++i) number = number << 8 | static_cast<uint8_t>(bytes[i]);
  return number;
}

}  // namespace

bool StrictKeyLess(std::string_view a, std::string_view b) {
  const int order = CompareKeys(a, b);
  return order != 0 ? order < 0 : a < b;
}

std::string_view CommonPrefix(std::string_view a, std::string_view b) {
  a = StringContents(a);
  b = StringContents(b);
  return {a.begin(), std::ranges::mismatch(a, b).in1};
}

SortKey SortKey::FromKey(std::string_view key, uint32_t handle, size_t offset) {
  if (!SortsBytewise(key)) return {.handle = handle};
  std::array<char, kCachedBytes> bytes{};
  if (IsStringKey(key)) {
    const std::string_view contents = StringContents(key);
    contents.copy(bytes.data(), bytes.size(), std::min(offset, contents.size()));
  } else if (offset == 0) {
    bytes[0] = kNonStringMarker;
    bytes[1] = static_cast<char>(key.size());
    key.copy(bytes.data() + 2, bytes.size() - 2);
  } else {
    key.copy(bytes.data(), bytes.size(), std::min(offset - 2, key.size()));
  }
  return {LoadBigEndian<uint64_t>(bytes.data()), LoadBigEndian<uint32_t>(bytes.data() + 8), handle};
}

SortKey SortKey::FromKeySuffix(std::string_view prefix, std::string_view key, uint32_t handle) {
  if (!StringContents(key).starts_with(prefix)) return {.handle = handle};
  return FromKey(key, handle, prefix.size());
}

}  // namespace tidemark::kv
