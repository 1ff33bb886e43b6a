#include "common/text/xml_text.h"

namespace tidemark {

std::string XmlText(std::string_view text) {
  std::string xml;
  for (const char c : text) {
    if (c == '&') {
      xml += "&amp;";
    } else if (c == '<') {
      xml += "&lt;";
    } else if (c == '>') {
      xml += "&gt;";
    } else if (c == '"') {
      xml += "&quot;";
    } else {
      const bool control = static_cast<unsigned char>(c) < 0x20 && c != '\n' && c != '\t';
      xml += control ? '?' : c;
    }
  }
  return xml;
}

}  // namespace tidemark
