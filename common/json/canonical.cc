// Each After… function validates the token at `at`, and returns the position after it, or null.
// Most are inlined, because a replica validates all its data this way.
#include "common/json/canonical.h"

#include <array>
#include <cstddef>
#include <cstring>
#include <string_view>

#include "common/json/scan.h"

namespace tidemark::json {
namespace {

constexpr std::array<bool, 256> kPlainBytes = [] {
  std::array<bool, 256> plain{};
  for (size_t byte = ' '; byte < 0x80; ++byte) plain[byte] = byte != '"' && byte != '\\';
  return plain;
}();

[[gnu::always_inline]] inline bool IsAt(char c, const char* at, const char* end) {
  return at != end && *at == c;
}

[[gnu::noinline]] const char* AfterRestOfString(const char* at, const char* end, bool is_key) {
  constexpr std::string_view kEscapes = "\"\\bfnrt";
  for (;; at += 2) {
    at = SkipUnescaped(at, end);
    if (IsAt('"', at, end)) return at + 1;
    if (is_key || end - at < 2 || *at != '\\') return nullptr;
    if (!kEscapes.contains(at[1])) return nullptr;
  }
}

// Skips a string; `at` is just after the opening quote. Short strings are read byte by byte, which
// is faster thanks to branch prediction.
[[gnu::always_inline]] inline const char* AfterString(const char* at, const char* end,
                                                      bool is_key) {
  constexpr int kShort = 16;
  if (end - at > kShort) [[likely]] {
#pragma GCC unroll 16
    for (int i = 0; i < kShort; ++i, ++at) {
      if (!kPlainBytes[static_cast<unsigned char>(*at)]) break;
    }
    if (*at == '"') [[likely]] {
      return at + 1;
    }
  }
  return AfterRestOfString(at, end, is_key);
}

[[gnu::always_inline]] inline const char* AfterDigits(const char* begin, const char* end) {
  const char* at = begin;
  while (at != end && *at >= '0' && *at <= '9') ++at;
  return at == begin ? nullptr : at;
}

[[gnu::always_inline]] inline const char* AfterNumber(const char* at, const char* end) {
  if (IsAt('-', at, end)) ++at;
  at = IsAt('0', at, end) ? at + 1 : AfterDigits(at, end);
  if (at != nullptr && IsAt('.', at, end)) at = AfterDigits(at + 1, end);
  if (at == nullptr || !(IsAt('e', at, end) || IsAt('E', at, end))) return at;
  ++at;
  return AfterDigits(IsAt('+', at, end) || IsAt('-', at, end) ? at + 1 : at, end);
}

[[gnu::always_inline]] inline const char* AfterLiteral(std::string_view word, const char* at,
                                                       const char* end) {
  if (static_cast<size_t>(end - at) < word.size()) return nullptr;
  return std::memcmp(at, word.data(), word.size()) == 0 ? at + word.size() : nullptr;
}

// For AfterArray and AfterObject, `at` is just after the opening bracket, and `depth` is the number
// of further nesting levels that are allowed.
[[gnu::noinline]] const char* AfterArray(const char* at, const char* end, int depth);
[[gnu::noinline]] const char* AfterObject(const char* at, const char* end, int depth);

[[gnu::always_inline]] inline const char* AfterValue(const char* at, const char* end, int depth) {
  if (at == end) return nullptr;
  if (*at == '"') return AfterString(at + 1, end, /*is_key=*/false);
  if (*at <= '9') return AfterNumber(at, end);
  if (*at == '{') return AfterObject(at + 1, end, depth - 1);
  if (*at == '[') return AfterArray(at + 1, end, depth - 1);
  if (*at == 'f') return AfterLiteral("false", at, end);
  return *at == 't' ? AfterLiteral("true", at, end) : AfterLiteral("null", at, end);
}

const char* AfterArray(const char* at, const char* end, int depth) {
  if (depth < 0) return nullptr;
  if (IsAt(']', at, end)) return at + 1;
  for (;; ++at) {
    at = AfterValue(at, end, depth);
    if (at == nullptr || at == end) return nullptr;
    if (*at != ',') return *at == ']' ? at + 1 : nullptr;
  }
}

// Returns whether `first` sorts before `second`. Both keys have no escapes, and end at a quote.
[[gnu::always_inline]] inline bool KeysAscend(const char* first, const char* second) {
  for (;; ++first, ++second) {
    if (*second == '"') return false;
    if (*first == '"') return true;
    if (*first != *second) [[likely]] {
      return static_cast<unsigned char>(*first) < static_cast<unsigned char>(*second);
    }
  }
}

const char* AfterObject(const char* at, const char* end, int depth) {
  if (depth < 0) return nullptr;
  if (IsAt('}', at, end)) return at + 1;
  for (const char* previous = nullptr;; ++at) {
    if (!IsAt('"', at, end)) return nullptr;
    const char* const key = at + 1;
    at = AfterString(key, end, /*is_key=*/true);
    if (at == nullptr || !IsAt(':', at, end)) return nullptr;
    if (previous != nullptr && !KeysAscend(previous, key)) return nullptr;
    previous = key;
    at = AfterValue(at + 1, end, depth);
    if (at == nullptr || at == end) return nullptr;
    if (*at != ',') return *at == '}' ? at + 1 : nullptr;
  }
}

}  // namespace

size_t CanonicalPrefix(std::string_view text, int max_depth) {
  if (!text.starts_with('[') && !text.starts_with('{')) return 0;
  const char* const after = AfterValue(text.data(), text.data() + text.size(), max_depth);
  return after == nullptr ? 0 : static_cast<size_t>(after - text.data());
}

}  // namespace tidemark::json
