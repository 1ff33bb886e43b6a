#include "common/text/testing/saved_forms.h"

#include <cstdint>

#include "common/base/concat.h"
#include "common/text/character.h"

namespace tidemark {
namespace {

constexpr std::string_view kMark = "\xEF\xBB\xBF";

std::string WithEnds(std::string_view text, std::string_view end) {
  std::string out;
  for (const char c : text) out += c == '\n' ? end : std::string_view(&c, 1);
  return out;
}

std::string Wide(std::string_view text, int bits, bool big_endian) {
  std::string out;
  const auto put = [&](uint32_t unit) {
    for (int shift = 0; shift < bits; shift += 8) {
      out += static_cast<char>(unit >> (big_endian ? bits - 8 - shift : shift));
    }
  };
  while (!text.empty()) {
    const uint32_t code = TakeCharacter(&text).code;
    const bool pair = bits == 16 && code > 0xFFFF;
    if (pair) put(0xD800 + ((code - 0x10000) >> 10));
    put(pair ? 0xDC00 + (code & 0x3FF) : code);
  }
  return out;
}

}  // namespace

std::vector<SavedForm> SavedForms(std::string_view clean) {
  const std::string_view unended = clean.substr(0, clean.find_last_not_of('\n') + 1);
  return {
      {"mark", Concat(kMark, clean)},
      {"CR LF", WithEnds(clean, "\r\n")},
      {"CR", WithEnds(clean, "\r")},
      {"trailing blanks", WithEnds(clean, " \t \n")},
      {"empty lines", Concat("\n", WithEnds(clean, "\n\n \n"))},
      {"no last newline", std::string(unended)},
      {"joined files with marks", Concat(kMark, WithEnds(clean, Concat("\n", kMark)))},
      {"mark, CR LF, blanks, empty lines, no last newline",
       Concat(kMark, "\r\n", WithEnds(unended, " \r\n\r\n"), " ")},
  };
}

std::vector<SavedForm> WideForms(std::string_view clean) {
  std::vector<SavedForm> forms;
  for (const int bits : {16, 32}) {
    for (const bool big_endian : {false, true}) {
      const std::string name = Concat("UTF-", bits, big_endian ? "BE" : "LE");
      forms.push_back({name, Wide(clean, bits, big_endian)});
      forms.push_back(
          {name + " with a mark", Wide(Concat(kMark, WithEnds(clean, "\r\n")), bits, big_endian)});
    }
  }
  return forms;
}

}  // namespace tidemark
