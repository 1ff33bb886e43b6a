#include "common/text/character.h"

#include <cstddef>

namespace tidemark {
namespace {

bool IsPlain(uint32_t code) {
  const bool control = code < 0x20 || (code >= 0x7F && code < 0xA0);
  const bool separator = code == 0x2028 || code == 0x2029;
  const bool turns = code == 0x061C || code == 0x200E || code == 0x200F ||
                     (code >= 0x202A && code <= 0x202E) || (code >= 0x2066 && code <= 0x2069);
  return !control && !separator && !turns;
}

struct Form {
  size_t bytes = 0;  // the character's length; 0 if the first byte is invalid
  uint32_t min = 0;  // the lowest code point that needs this many bytes
};

Form FormOf(unsigned char first) {
  if (first < 0x80) return {1, 0};
  if (first >= 0xC2 && first < 0xE0) return {2, 0x80};
  if (first >= 0xE0 && first < 0xF0) return {3, 0x800};
  if (first >= 0xF0 && first < 0xF5) return {4, 0x10000};
  return {};
}

Character First(std::string_view text) {
  const Character invalid = {text.substr(0, 1)};
  const auto first = static_cast<unsigned char>(text[0]);
  const auto [bytes, min] = FormOf(first);
  if (bytes == 0 || bytes > text.size()) return invalid;
  uint32_t code = bytes == 1 ? first : first & (0xFFU >> (bytes + 1));
  for (const char c : text.substr(1, bytes - 1)) {
    const auto byte = static_cast<unsigned char>(c);
    if ((byte & 0xC0U) != 0x80) return invalid;
    code = code << 6 | (byte & 0x3FU);
  }
  const bool surrogate = code >= 0xD800 && code <= 0xDFFF;
  if (code < min || surrogate || code > 0x10FFFF) return invalid;
  return {text.substr(0, bytes), code, IsPlain(code)};
}

}  // namespace

Character TakeCharacter(std::string_view* text) {
  const Character first = First(*text);
  text->remove_prefix(first.bytes.size());
  return first;
}

}  // namespace tidemark
