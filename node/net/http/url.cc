#include "node/net/http/url.h"

#include <cstdint>
#include <cstring>

#include "absl/strings/ascii.h"
#include "common/base/utf8.h"
#include "common/text/percent_escapes.h"

namespace tidemark::http {
namespace {

bool IsAscii(std::string_view text) {
  uint64_t bits = 0;
  for (uint64_t word = 0; text.size() >= sizeof word; text.remove_prefix(sizeof word)) {
    std::memcpy(&word, text.data(), sizeof word);
    bits |= word;
  }
  for (const char c : text) bits |= static_cast<uint8_t>(c);
  return (bits & 0x8080'8080'8080'8080) == 0;
}

}  // namespace

bool IsUtf8(std::string_view text) {
  while (!text.empty()) {
    if (!TakeCodePoint(&text)) return false;
  }
  return true;
}

std::string_view PercentDecode(std::string_view escaped, PlusSign plus, std::string* text) {
  if (!DecodePercentEscapes(escaped, plus == PlusSign::kMeansSpace, text)) {
    return "a % must be followed by two hexadecimal digits; itself it is written %25";
  }
  return IsAscii(*text) || IsUtf8(*text) ? "" : "this is not UTF-8";
}

void AppendPercentEncoded(std::string_view text, std::string* out) {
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
