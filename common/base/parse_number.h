// Parses texts that consist of one number, with no white space, plus sign or prefix.
#ifndef TIDEMARK_COMMON_BASE_PARSE_NUMBER_H_
#define TIDEMARK_COMMON_BASE_PARSE_NUMBER_H_

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <system_error>

namespace tidemark {

// Returns nullopt if `text` is no number, or if Number cannot hold it. An integer may have a base.
template <typename Number>
std::optional<Number> ParseNumber(std::string_view text, auto... base) {
  Number number = 0;
  const char* const end = text.data() + text.size();
  const auto [parsed_end, error] = std::from_chars(text.data(), end, number, base...);
  if (error != std::errc() || parsed_end != end) return std::nullopt;
  return number;
}

// Accepts only what AppendHex writes: exactly `digits` digits, in lower case.
inline std::optional<uint64_t> ParseHex(std::string_view text, size_t digits) {
  const auto is_upper_case = [](char c) { return c >= 'A' && c <= 'F'; };
  if (text.size() != digits || std::ranges::any_of(text, is_upper_case)) return std::nullopt;
  return ParseNumber<uint64_t>(text, 16);
}

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_BASE_PARSE_NUMBER_H_
