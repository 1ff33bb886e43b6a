// Breaks a text into lines at its spaces.
#ifndef TIDEMARK_COMMON_TEXT_WORD_WRAP_H_
#define TIDEMARK_COMMON_TEXT_WORD_WRAP_H_

#include <cstddef>
#include <string>
#include <string_view>

namespace tidemark {

// Fills the columns from `indent` to `width` with the words of `text`. The caller indents the first
// line, and ends the last one. A word that is too long has a line of its own.
std::string WrapWords(std::string_view text, size_t indent, size_t width);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_WORD_WRAP_H_
