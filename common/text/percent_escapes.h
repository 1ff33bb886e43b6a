// Decodes the escapes of URLs, such as %2F.
#ifndef TIDEMARK_COMMON_TEXT_PERCENT_ESCAPES_H_
#define TIDEMARK_COMMON_TEXT_PERCENT_ESCAPES_H_

#include <algorithm>
#include <string>
#include <string_view>

#include "common/base/parse_number.h"

namespace tidemark {

// Replaces `*text`. Returns false if a % lacks its two hexadecimal digits.
inline bool DecodePercentEscapes(std::string_view escaped, bool plus_is_space, std::string* text) {
  text->clear();
  text->reserve(escaped.size());
  while (true) {
    // Escapes are rare in keys, so the text between two escapes is copied in one piece.
    const size_t run = std::min(escaped.find('%'), escaped.size());
    text->append(escaped.data(), run);
    if (plus_is_space)
      std::replace(text->end() - static_cast<ptrdiff_t>(run), text->end(), '+', ' ');
    if (run == escaped.size()) return true;
    const std::optional<uint8_t> byte = ParseNumber<uint8_t>(escaped.substr(run + 1, 2), 16);
    if (!byte || escaped.size() < run + 3) return false;
    text->push_back(static_cast<char>(*byte));
    escaped.remove_prefix(run + 3);
  }
}

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_PERCENT_ESCAPES_H_
