// Writes text into XML.
#ifndef TIDEMARK_COMMON_TEXT_XML_TEXT_H_
#define TIDEMARK_COMMON_TEXT_XML_TEXT_H_

#include <string>
#include <string_view>

namespace tidemark {

// Returns any bytes as they are written between tags or between double quotes, also in HTML. What
// XML has no notation for, or ManyLines would escape, becomes "?".
std::string XmlText(std::string_view text);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_XML_TEXT_H_
