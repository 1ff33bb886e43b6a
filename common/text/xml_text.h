// Writes text into XML.
#ifndef TIDEMARK_COMMON_TEXT_XML_TEXT_H_
#define TIDEMARK_COMMON_TEXT_XML_TEXT_H_

#include <string>
#include <string_view>

namespace tidemark {

// Returns `text` (UTF-8) as it is written between tags or in an attribute. Control characters, for
// which XML has no notation, become "?".
std::string XmlText(std::string_view text);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_XML_TEXT_H_
