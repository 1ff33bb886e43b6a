#include "common/text/xml_text.h"

#include "common/text/character.h"

namespace tidemark {
namespace {

std::string_view InXml(const Character& character) {
  switch (character.code) {
    case '&':
      return "&amp;";
    case '<':
      return "&lt;";
    case '>':
      return "&gt;";
    case '"':
      return "&quot;";
    case '\n':
    case '\t':
      return character.bytes;
    case 0xFFFE:
    case 0xFFFF:
      return "?";
    default:
      return character.plain ? character.bytes : "?";
  }
}

}  // namespace

std::string XmlText(std::string_view text) {
  std::string xml;
  while (!text.empty()) xml += InXml(TakeCharacter(&text));
  return xml;
}

}  // namespace tidemark
