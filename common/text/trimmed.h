// Removes the blanks around a text, for example those that people write after a comma.
#ifndef TIDEMARK_COMMON_TEXT_TRIMMED_H_
#define TIDEMARK_COMMON_TEXT_TRIMMED_H_

#include <cstddef>
#include <string_view>

namespace tidemark {

constexpr std::string_view Trimmed(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r\n";
  const size_t begin = text.find_first_not_of(kBlanks);
  if (begin == std::string_view::npos) return "";
  return text.substr(begin, text.find_last_not_of(kBlanks) - begin + 1);
}

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_TRIMMED_H_
