#include "node/net/http/url.h"

#include <charconv>
#include <cstdint>

#include "absl/strings/ascii.h"
#include "common/text/character.h"

namespace tidemark::http {

bool IsUtf8(std::string_view text) {
  while (!text.empty()) {
    const Character character = TakeCharacter(&text);
    if (character.bytes.size() == 1 && character.code >= 0x80) return false;
  }
  return true;
}

std::string_view Unescape(std::string_view escaped, Plus plus, std::string* text) {
  text->clear();
  bool is_ascii = true;
  for (size_t i = 0; i < escaped.size(); ++i) {
    auto byte = static_cast<uint8_t>(escaped[i]);
    if (byte == '%') {
      const std::string_view digits = escaped.substr(i + 1, 2);
      const char* const end = digits.data() + digits.size();
      if (digits.size() != 2 || std::from_chars(digits.data(), end, byte, 16).ptr != end) {
        return "a % must be followed by two hexadecimal digits; itself it is written %25";
      }
      i += 2;
    } else if (byte == '+' && plus == Plus::kIsSpace) {
      byte = ' ';
    }
    is_ascii &= byte < 0x80;
    text->push_back(static_cast<char>(byte));
  }
  return is_ascii || IsUtf8(*text) ? "" : "this is not UTF-8";
}

void AppendEscaped(std::string_view text, std::string* out) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  for (const char c : text) {
    const auto byte = static_cast<uint8_t>(c);
    if (absl::ascii_isalnum(byte) || c == '-' || c == '.' || c == '_' || c == '~') {
      out->push_back(c);
    } else {
      out->append({'%', kDigits[byte >> 4], kDigits[byte & 0xF]});
    }
  }
}

}  // namespace tidemark::http
