// Finds the end of a JSON string or value without parsing it, so the text need not be valid.
#ifndef TIDEMARK_COMMON_JSON_SKIP_H_
#define TIDEMARK_COMMON_JSON_SKIP_H_

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace tidemark::json {

// Returns the position after the string whose opening quote is at `at`, or npos if it is not
// closed.
inline size_t SkipString(std::string_view text, size_t at) {
  for (++at; at < text.size(); ++at) {
    if (text[at] == '"') return at + 1;
    if (text[at] == '\\') ++at;
  }
  return std::string_view::npos;
}

// Returns the position after the value that begins at `at`, or npos if it is not closed. Brackets
// are counted, but not matched.
inline size_t SkipValue(std::string_view text, size_t at) {
  if (at >= text.size()) return std::string_view::npos;
  if (text[at] != '"' && text[at] != '[' && text[at] != '{') {
    return std::min(text.find_first_of(",]} \t\r\n", at), text.size());
  }
  for (size_t depth = 0; at < text.size();) {
    const char c = text[at];
    at = c == '"' ? SkipString(text, at) : at + 1;
    if (c == '[' || c == '{') ++depth;
    if (c == ']' || c == '}') --depth;
    if (depth == 0) return at;
  }
  return std::string_view::npos;
}

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_SKIP_H_
