// Reads and writes JSON numbers that are plain integers.
#ifndef TIDEMARK_COMMON_JSON_INTEGER_H_
#define TIDEMARK_COMMON_JSON_INTEGER_H_

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <system_error>

namespace tidemark::json {

// from_chars accepts neither '+' nor white space, and a JSON number has no leading zeros. So if it
// reads the whole text, this was a plain integer.
template <typename Integer>
[[gnu::noinline]] std::optional<Integer> ParseLongInteger(std::string_view text) {
  Integer value = 0;
  const char* end = text.data() + text.size();
  auto [stopped, error] = std::from_chars(text.data(), end, value);
  if (error != std::errc() || stopped != end) return std::nullopt;
  return value;
}

// Most numbers are short and not negative, which takes a third of the time.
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

inline constexpr size_t kMaxDigits = 20;  // of an integer of 64 bits, with its sign

// Writes a number below 10⁸, and may change eight bytes. Returns the place after its digits.
char* WriteSmallInteger(uint32_t number, char* at);

// Does the same for any integer, and may change kMaxDigits bytes.
template <typename Integer>
char* WriteInteger(Integer number, char* at) {
  if (static_cast<uint64_t>(number) >= 100'000'000) [[unlikely]] {  // or negative
    return std::to_chars(at, at + kMaxDigits, number).ptr;
  }
  return WriteSmallInteger(static_cast<uint32_t>(number), at);
}

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_INTEGER_H_
