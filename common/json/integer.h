// Reads and writes JSON numbers that are plain integers.
#ifndef TIDEMARK_COMMON_JSON_INTEGER_H_
#define TIDEMARK_COMMON_JSON_INTEGER_H_

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "common/base/parse_number.h"

namespace tidemark::json {

// Parses a JSON number that is a plain integer; otherwise returns nullopt.
template <typename Integer>
[[gnu::noinline]] std::optional<Integer> ParseLongInteger(std::string_view text) {
  return ParseNumber<Integer>(text);
}

// Parses an integer, with a fast path for short non-negative numbers that takes a third of the
// time.
template <typename Integer>
std::optional<Integer> ParseInteger(std::string_view text) {
  constexpr size_t kNeverTooLarge = 18;
  if (text.size() > kNeverTooLarge) return ParseLongInteger<Integer>(text);
  Integer value = 0;
  for (char c : text) {
    if (c < '0' || c > '9') return ParseLongInteger<Integer>(text);
    value = 10 * value + static_cast<Integer>(c - '0');
  }
  return value;
}

inline constexpr size_t kMaxDigits = 20;  // the length of a 64-bit integer, including its sign

// Writes a number below 10⁸ in decimal, and returns a pointer past its digits. May overwrite eight
// bytes.
char* WriteSmallInteger(uint32_t number, char* at);

// Writes any integer in decimal, and returns a pointer past its digits. May overwrite kMaxDigits
// bytes.
template <typename Integer>
char* WriteInteger(Integer number, char* at) {
  // Use to_chars for large numbers, and for negative ones, which the cast makes large.
  if (static_cast<uint64_t>(number) >= 100'000'000) [[unlikely]] {
    return std::to_chars(at, at + kMaxDigits, number).ptr;
  }
  return WriteSmallInteger(static_cast<uint32_t>(number), at);
}

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_INTEGER_H_
