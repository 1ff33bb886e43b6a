#include "protocol/key_order.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <string_view>

namespace tidemark::protocol {
namespace {

constexpr size_t kMaxEscapeBytes = 6;  // the length of an escape such as \u001f

// Consumes one byte or escape sequence from the contents of a JSON string, and returns the
// unescaped byte, or -1 at the end. Canonical JSON escapes only ASCII.
int ConsumeUnescapedByte(std::string_view* text) {
  if (text->empty()) return -1;
  const std::string_view sequence = text->substr(0, text->front() != '\\'      ? 1
                                                    : text->starts_with("\\u") ? kMaxEscapeBytes
                                                                               : 2);
  text->remove_prefix(sequence.size());
  int byte = static_cast<unsigned char>(sequence.back());
  if (sequence.size() == 1) return byte;
  if (sequence.size() > 2) {
    std::from_chars(sequence.data() + 2, sequence.data() + sequence.size(), byte, 16);
    return byte;
  }
  constexpr std::string_view kEscapeLetters = "bfnrt";
  const size_t letter_index = kEscapeLetters.find(sequence.back());
  return letter_index == std::string_view::npos ? byte : "\b\f\n\r\t"[letter_index];
}

int CompareStringContents(std::string_view a, std::string_view b) {
  auto common_bytes = static_cast<size_t>(std::ranges::mismatch(a, b).in1 - a.begin());
  // If the first difference may be inside an escape sequence, compare again from the string's first
  // backslash.
  const size_t lookback_bytes = std::min(common_bytes, kMaxEscapeBytes - 1);
  if (a.substr(common_bytes - lookback_bytes, lookback_bytes).contains('\\')) {
    common_bytes = a.find('\\');
  }
  a.remove_prefix(common_bytes);
  b.remove_prefix(common_bytes);
  while (true) {
    const int a_byte = ConsumeUnescapedByte(&a);
    const int b_byte = ConsumeUnescapedByte(&b);
    if (a_byte != b_byte || a_byte < 0) return a_byte - b_byte;
  }
}

}  // namespace

int CompareKeys(std::string_view a, std::string_view b) {
  const bool is_string = IsStringKey(a);
  if (is_string != IsStringKey(b)) return is_string ? -1 : 1;
  if (is_string) return CompareStringContents(a.substr(1, a.size() - 2), b.substr(1, b.size() - 2));
  if (a.size() != b.size()) return a.size() < b.size() ? -1 : 1;
  return a.compare(b);
}

}  // namespace tidemark::protocol
