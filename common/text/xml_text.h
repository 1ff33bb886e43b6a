// Writes text into XML.
#ifndef TIDEMARK_COMMON_TEXT_XML_TEXT_H_
#define TIDEMARK_COMMON_TEXT_XML_TEXT_H_

#include <string>
#include <string_view>

namespace tidemark {

// Escapes arbitrary bytes for XML or HTML, as element text or a double-quoted attribute. Characters
// that XML cannot represent, or that are unsafe to print, become "?".
std::string XmlText(std::string_view text);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_XML_TEXT_H_
