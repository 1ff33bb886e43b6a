#include "common/text/testing/saved_forms.h"

#include <cstdint>

#include "common/base/concat.h"
#include "common/text/character.h"

namespace tidemark {
namespace {

constexpr std::string_view kUtf8Bom = "\xEF\xBB\xBF";

std::string ReplaceLineEnds(std::string_view text, std::string_view end) {
  std::string out;
  for (const char c : text) out += c == '\n' ? end : std::string_view(&c, 1);
  return out;
}

std::string EncodeWide(std::string_view text, int bits, bool big_endian) {
  std::string out;
  const auto put = [&](uint32_t unit) {
    for (int shift = 0; shift < bits; shift += 8) {
      out += static_cast<char>(unit >> (big_endian ? bits - 8 - shift : shift));
    }
  };
  while (!text.empty()) {
    const uint32_t code = TakeCharacter(&text).code;
    const bool needs_surrogates = bits == 16 && code > 0xFFFF;
    if (needs_surrogates) put(0xD800 + ((code - 0x10000) >> 10));
    put(needs_surrogates ? 0xDC00 + (code & 0x3FF) : code);
  }
  return out;
}

}  // namespace

std::vector<SavedForm> EquivalentSavedForms(std::string_view clean) {
  const std::string_view without_last_newline = clean.substr(0, clean.find_last_not_of('\n') + 1);
  return {
      {"mark", Concat(kUtf8Bom, clean)},
      {"CR LF", ReplaceLineEnds(clean, "\r\n")},
      {"CR", ReplaceLineEnds(clean, "\r")},
      {"trailing blanks", ReplaceLineEnds(clean, " \t \n")},
      {"empty lines", Concat("\n", ReplaceLineEnds(clean, "\n\n \n"))},
      {"no last newline", std::string(without_last_newline)},
      {"joined files with marks", Concat(kUtf8Bom, ReplaceLineEnds(clean, Concat("\n", kUtf8Bom)))},
      {"mark, CR LF, blanks, empty lines, no last newline",
       Concat(kUtf8Bom, "\r\n", ReplaceLineEnds(without_last_newline, " \r\n\r\n"), " ")},
  };
}

std::vector<SavedForm> WideEncodedForms(std::string_view clean) {
  std::vector<SavedForm> forms;
  for (const int bits : {16, 32}) {
    for (const bool big_endian : {false, true}) {
      const std::string name = Concat("UTF-", bits, big_endian ? "BE" : "LE");
      forms.push_back({name, EncodeWide(clean, bits, big_endian)});
      forms.push_back(
          {name + " with a mark",
           EncodeWide(Concat(kUtf8Bom, ReplaceLineEnds(clean, "\r\n")), bits, big_endian)});
    }
  }
  return forms;
}

}  // namespace tidemark
