#include "common/text/character.h"

#include <optional>

#include "common/base/utf8.h"

namespace tidemark {
namespace {

bool IsPlain(uint32_t code) {
  const bool control = code < 0x20 || (code >= 0x7F && code < 0xA0);
  const bool separator = code == 0x2028 || code == 0x2029;
  const bool turns = code == 0x061C || code == 0x200E || code == 0x200F ||
                     (code >= 0x202A && code <= 0x202E) || (code >= 0x2066 && code <= 0x2069);
  return !control && !separator && !turns;
}

}  // namespace

Character TakeCharacter(std::string_view* text) {
  const std::string_view whole = *text;
  const std::optional<uint32_t> code = TakeCodePoint(text);
  const std::string_view bytes = whole.substr(0, whole.size() - text->size());
  return code ? Character{bytes, *code, IsPlain(*code)} : Character{bytes};
}

}  // namespace tidemark
