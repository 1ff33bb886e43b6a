// Recognizes the spacing that the harness gives the lines that it writes.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_SPACING_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_SPACING_H_

#include <cstddef>
#include <string_view>

#include "common/json/skip.h"

namespace tidemark::transcript {

// Returns whether the JSON `text` has a space after each colon and comma, and no other white space,
// as Json::ToMessageText writes it. The contents of strings do not count, and neither do their
// escapes.
inline bool HasMessageSpacing(std::string_view text) {
  for (size_t i = 0; i < text.size();) {
    const char c = text[i];
    i = c == '"' ? json::SkipString(text, i) : i + 1;
    if (c == ':' || c == ',' ? text.substr(i++, 1) != " " : c <= ' ') return false;
  }
  return true;
}

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_SPACING_H_
