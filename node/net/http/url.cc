#include "node/net/http/url.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <cstring>

#include "absl/strings/ascii.h"
#include "common/text/character.h"

namespace tidemark::http {
namespace {

bool IsAscii(std::string_view text) {
  uint64_t bits = 0;
  for (uint64_t eight = 0; text.size() >= sizeof eight; text.remove_prefix(sizeof eight)) {
    std::memcpy(&eight, text.data(), sizeof eight);
    bits |= eight;
  }
  for (const char c : text) bits |= static_cast<uint8_t>(c);
  return (bits & 0x8080'8080'8080'8080) == 0;
}

}  // namespace

bool IsUtf8(std::string_view text) {
  while (!text.empty()) {
    const Character character = TakeCharacter(&text);
    if (character.bytes.size() == 1 && character.code >= 0x80) return false;
  }
  return true;
}

// Escapes are rare in keys, so the text between two escapes is copied in one piece.
std::string_view Unescape(std::string_view escaped, Plus plus, std::string* text) {
  text->clear();
  text->reserve(escaped.size());
  while (!escaped.empty()) {
    const size_t run = std::min(escaped.find('%'), escaped.size());
    const size_t begin = text->size();
    text->append(escaped.data(), run);
    for (size_t at = begin; plus == Plus::kIsSpace && (at = text->find('+', at)) != text->npos;) {
      (*text)[at++] = ' ';
    }
    if (run == escaped.size()) break;
    const std::string_view digits = escaped.substr(run + 1, 2);
    const char* const end = digits.data() + digits.size();
    uint8_t byte = 0;
    if (digits.size() != 2 || std::from_chars(digits.data(), end, byte, 16).ptr != end) {
      return "a % must be followed by two hexadecimal digits; itself it is written %25";
    }
    text->push_back(static_cast<char>(byte));
    escaped.remove_prefix(run + 3);
  }
  return IsAscii(*text) || IsUtf8(*text) ? "" : "this is not UTF-8";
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
