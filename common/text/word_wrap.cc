#include "common/text/word_wrap.h"

#include <vector>

#include "absl/strings/str_split.h"
#include "common/base/utf8.h"

namespace tidemark {

std::string WrapWords(std::string_view text, size_t indent, size_t width) {
  const std::vector<std::string> words =
      absl::StrSplit(std::string(text), absl::ByAnyChar(" \n"), absl::SkipEmpty());
  std::string lines;
  size_t column = indent;
  for (const std::string& word : words) {
    const size_t word_width = CountCodePoints(word);
    if (!lines.empty() && column + 1 + word_width > width) {
      lines.append("\n").append(indent, ' ');
      column = indent;
    } else if (!lines.empty()) {
      lines += ' ';
      ++column;
    }
    lines += word;
    column += word_width;
  }
  return lines;
}

}  // namespace tidemark
