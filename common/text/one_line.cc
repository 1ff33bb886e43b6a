#include "common/text/one_line.h"

#include <algorithm>

#include "common/base/concat.h"
#include "common/text/character.h"

namespace tidemark {
namespace {

bool IsPrintableAsciiByte(char c) { return c >= ' ' && c <= '~'; }

// A fast path: most texts are printable ASCII, and need no UTF-8 decoding.
bool IsPrintableAscii(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return IsPrintableAsciiByte(c); });
}

void AppendShown(const Character& character, std::string* out) {
  if (character.plain) {
    out->append(character.bytes);
    return;
  }
  for (const char c : character.bytes) {
    out->append("\\x");
    AppendHex(static_cast<unsigned char>(c), 2, out);
  }
}

}  // namespace

std::string OneLine(std::string_view text, size_t max_bytes) {
  if (text.size() <= max_bytes && IsPrintableAscii(text)) return std::string(text);
  std::string out;
  for (std::string_view rest = text; !rest.empty();) {
    const Character next = TakeCharacter(&rest);
    if (text.size() - rest.size() > max_bytes) return out + "...";
    AppendShown(next, &out);
  }
  return out;
}

std::string ManyLines(std::string_view text) {
  std::string out;
  while (true) {
    size_t ascii_bytes = 0;
    while (ascii_bytes < text.size() && IsPrintableAsciiByte(text[ascii_bytes])) ++ascii_bytes;
    out.append(text.substr(0, ascii_bytes));
    text.remove_prefix(ascii_bytes);
    if (text.empty()) return out;
    if (text.starts_with("\r\n")) text.remove_prefix(1);
    Character next = TakeCharacter(&text);
    next.plain = next.plain || next.code == '\n' || next.code == '\t';
    AppendShown(next, &out);
  }
}

std::string OneLineOfJson(std::string_view json) {
  if (IsPrintableAscii(json)) return std::string(json);
  std::string out;
  while (!json.empty()) {
    const Character next = TakeCharacter(&json);
    if (next.plain) {
      out.append(next.bytes);
    } else if (next.code == '\n' || next.code == '\r' || next.code == '\t') {
      out.push_back(' ');  // valid JSON has these only between tokens
    } else {
      out.append("\\u");
      AppendHex(next.code, 4, &out);
    }
  }
  return out;
}

}  // namespace tidemark
