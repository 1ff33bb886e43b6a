#include "protocol/key_order.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <string_view>

namespace tidemark::protocol {
namespace {

constexpr size_t kMaxEscape = 6;  // the length of an escape such as \u001f

// Consumes one byte or escape sequence from the contents of a JSON string, and returns the
// unescaped byte, or -1 at the end. Canonical JSON escapes only ASCII.
int TakeByte(std::string_view* text) {
  if (text->empty()) return -1;
  const std::string_view taken = text->substr(0, text->front() != '\\'      ? 1
                                                 : text->starts_with("\\u") ? kMaxEscape
                                                                            : 2);
  text->remove_prefix(taken.size());
  int byte = static_cast<unsigned char>(taken.back());
  if (taken.size() == 1) return byte;
  if (taken.size() > 2) {
    std::from_chars(taken.data() + 2, taken.data() + taken.size(), byte, 16);
    return byte;
  }
  constexpr std::string_view kLetters = "bfnrt";
  const size_t letter = kLetters.find(taken.back());
  return letter == std::string_view::npos ? byte : "\b\f\n\r\t"[letter];
}

int CompareInsides(std::string_view a, std::string_view b) {
  auto same =
      static_cast<size_t>(std::mismatch(a.begin(), a.end(), b.begin(), b.end()).first - a.begin());
  // If the first difference may be inside an escape sequence, compare again from the string's first
  // backslash.
  const size_t near = std::min(same, kMaxEscape - 1);
  if (a.substr(same - near, near).find('\\') != std::string_view::npos) same = a.find('\\');
  a.remove_prefix(same);
  b.remove_prefix(same);
  while (true) {
    const int of_a = TakeByte(&a);
    const int of_b = TakeByte(&b);
    if (of_a != of_b || of_a < 0) return of_a - of_b;
  }
}

}  // namespace

int CompareKeys(std::string_view a, std::string_view b) {
  const bool strings = IsStringKey(a);
  if (strings != IsStringKey(b)) return strings ? -1 : 1;
  if (strings) return CompareInsides(a.substr(1, a.size() - 2), b.substr(1, b.size() - 2));
  if (a.size() != b.size()) return a.size() < b.size() ? -1 : 1;
  return a.compare(b);
}

}  // namespace tidemark::protocol
