#include "common/json/member_sort.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "common/base/assert.h"
#include "common/json/view.h"

namespace tidemark::json {
namespace {

constexpr size_t kPieceBytes = 8;
// Up to this many keys use a comparison sort instead of a radix sort.
constexpr size_t kCompared = 1000;

// Returns the eight bytes of `key` at `offset` as a big-endian integer. Bytes past the end of the
// key count as zeros.
uint64_t PieceOf(std::string_view key, size_t offset) {
  uint64_t piece = 0;
  for (size_t i = offset; i < offset + kPieceBytes; ++i) {
    piece = piece << 8 | (i < key.size() ? static_cast<unsigned char>(key[i]) : 0);
  }
  return piece;
}

}  // namespace

const JsonView* MemberSort::Sort(const JsonView* members, size_t count) {
  members_ = members;
  keys_.resize(count);
  for (uint32_t i = 0; i < count; ++i) keys_[i].index = i;
  const std::span<Key> keys = keys_;
  TakePieces(keys, 0);
  // Skip the sort if the keys are already in order, as in canonical JSON.
  const auto before = [this](const Key& a, const Key& b) { return Before(a, b); };
  if (std::ranges::is_sorted(keys, before)) return members;
  SortRange(keys, 0);
  sorted_.clear();
  sorted_.reserve(2 * count);
  for (const Key& key : keys) {
    sorted_.push_back(members[size_t{2} * key.index]);
    sorted_.push_back(members[size_t{2} * key.index + 1]);
  }
  TM_ASSERT(sorted_.size() == 2 * count);
  return sorted_.data();
}

// Returns whether `a` sorts before `b`. REQUIRES: the keys are equal up to the eight bytes cached
// in `piece`.
bool MemberSort::Before(const Key& a, const Key& b) const {
  if (a.piece != b.piece) return a.piece < b.piece;
  return members_[size_t{2} * a.index].string_value() <
         members_[size_t{2} * b.index].string_value();
}

void MemberSort::TakePieces(std::span<Key> keys, size_t offset) const {
  for (Key& key : keys) {
    key.piece = PieceOf(members_[size_t{2} * key.index].string_value(), offset);
  }
}

void MemberSort::SortByComparing(std::span<Key> keys) {
  std::ranges::sort(keys, [this](const Key& a, const Key& b) { return Before(a, b); });
}

// Sorts keys whose first `offset` bytes are equal. Each key's `piece` must hold its next eight
// bytes.
void MemberSort::SortRange(std::span<Key> keys, size_t offset) {
  if (keys.size() <= kCompared) return SortByComparing(keys);
  SortByPiece(keys);
  for (size_t begin = 0; begin < keys.size();) {
    const uint64_t piece = keys[begin].piece;
    size_t end = begin + 1;
    while (end < keys.size() && keys[end].piece == piece) ++end;
    SortAlike(keys.subspan(begin, end - begin), offset + kPieceBytes);
    begin = end;
  }
}

// Sorts keys whose first `offset` bytes are equal, counting a shorter key as padded with zeros.
void MemberSort::SortAlike(std::span<Key> keys, size_t offset) {
  TM_ASSERT(!keys.empty());
  // If the previous eight bytes (`piece`) were all zero, the keys may have ended. So compare the
  // whole keys instead of continuing the radix sort.
  if (keys.size() <= kCompared || keys[0].piece == 0) return SortByComparing(keys);
  TakePieces(keys, offset);
  SortRange(keys, offset);
}

// Sorts by `piece` with an LSD radix sort. For hundreds of thousands of keys, a comparison sort
// would dominate the cost of parsing.
void MemberSort::SortByPiece(std::span<Key> keys) {
  TM_ASSERT(!keys.empty() && keys.size() <= keys_.size());
  half_sorted_.resize(keys_.size());
  for (int shift = 0; shift < 64; shift += 8) {
    const auto digit = [shift](const Key& key) { return key.piece >> shift & 0xFF; };
    std::array<size_t, 257> begins{};
    for (const Key& key : keys) ++begins[digit(key) + 1];
    if (begins[digit(keys[0]) + 1] == keys.size()) continue;
    for (size_t i = 1; i < begins.size(); ++i) begins[i] += begins[i - 1];
    for (const Key& key : keys) half_sorted_[begins[digit(key)]++] = key;
    std::copy_n(half_sorted_.begin(), keys.size(), keys.begin());
  }
}

}  // namespace tidemark::json
