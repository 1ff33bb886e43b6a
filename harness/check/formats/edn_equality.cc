#include "harness/check/formats/edn_equality.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "common/base/concat.h"
#include "common/base/parse_number.h"
#include "common/json/json.h"
#include "common/text/character.h"

namespace tidemark::check {
namespace {

std::string StringText(std::string text) { return json::Json::String(std::move(text)).Canonical(); }

bool IsDigits(std::string_view text) { return text.find_first_not_of("0123456789") == text.npos; }

// Returns an exact decimal as its significant digits and an exponent, for example "15e-1M".
std::string DecimalText(std::string_view number) {
  const size_t exponent_offset = std::min(number.find_first_of("eE"), number.size());
  std::string digits(number.substr(0, exponent_offset));
  std::optional<int> written_exponent = 0;
  if (exponent_offset < number.size()) {
    written_exponent = ParseNumber<int>(number.substr(
        number.substr(exponent_offset + 1, 1) == "+" ? exponent_offset + 2 : exponent_offset + 1));
  }
  if (!written_exponent) return Concat(number, "M");
  int64_t exponent = *written_exponent;
  if (const size_t point = digits.find('.'); point != digits.npos) {
    exponent -= static_cast<int64_t>(digits.erase(point, 1).size() - point);
  }
  digits.erase(0, digits.find_first_not_of('0'));
  for (; digits.ends_with('0'); ++exponent) digits.pop_back();
  return digits.empty() ? "0M" : Concat(digits, "e", exponent, "M");
}

// Normalizes an unsigned number. Forms that EDN does not define, such as 1/2 and 0xFF, keep their
// spelling.
std::string MagnitudeText(std::string_view number) {
  const std::string_view without_suffix = number.substr(0, number.size() - 1);
  if (number.ends_with('M')) return DecimalText(without_suffix);
  if (number.ends_with('N') && IsDigits(without_suffix)) return std::string(without_suffix);
  const std::optional<double> value = ParseNumber<double>(number);
  if (IsDigits(number) || !value) return std::string(number);
  char shortest[32];
  const std::string text(shortest, std::to_chars(shortest, shortest + sizeof shortest, *value).ptr);
  return IsDigits(text) ? text + ".0" : text;
}

std::string NumberText(std::string_view number) {
  const std::string magnitude =
      MagnitudeText(number.substr(absl::ascii_isdigit(number[0]) ? 0 : 1));
  const bool is_zero = magnitude == "0" || magnitude == "0.0" || magnitude == "0M";
  return number[0] == '-' && !is_zero ? "-" + magnitude : magnitude;
}

// Normalizes an EDN character literal. `name` is the text after the backslash.
std::string CharacterText(std::string_view name) {
  constexpr std::pair<std::string_view, std::string_view> kNamedCharacters[] = {
      {"newline", "\n"}, {"return", "\r"},   {"space", " "},
      {"tab", "\t"},     {"formfeed", "\f"}, {"backspace", "\b"}};
  for (const auto& [word, character] : kNamedCharacters) name = name == word ? character : name;
  const std::optional<uint32_t> escaped =
      name.size() == 5 && name[0] == 'u' ? ParseNumber<uint32_t>(name.substr(1), 16) : std::nullopt;
  uint32_t code = escaped.value_or(0);
  if (!escaped) {
    std::string_view rest = name;
    if (!rest.empty()) code = TakeCharacter(&rest).code;
    if (!rest.empty() || code > 0xFFFF) return "\\" + StringText(std::string(name));
  }
  if (code < 0x80 && absl::ascii_isalnum(code)) return {'\\', static_cast<char>(code)};
  std::string text = "\\u";
  AppendHex(code, 4, &text);
  return text;
}

// Normalizes #uuid and #inst strings, which have several spellings for one value.
std::string NormalizeTaggedString(std::string_view tag, const std::string& text) {
  if (tag == "uuid") return absl::AsciiStrToLower(text);
  absl::Time time;
  if (tag != "inst" || !absl::ParseTime(absl::RFC3339_full, text, &time, nullptr)) return text;
  return absl::FormatTime(time, absl::UTCTimeZone());
}

// Returns `key` with the namespace that it gets inside the map #:map_namespace{...}.
Edn QualifyKey(Edn key, std::string_view map_namespace) {
  const bool is_name = key.kind == Edn::Kind::kKeyword || key.kind == Edn::Kind::kSymbol;
  if (!is_name || key.text.starts_with('\\')) return key;
  if (!key.text.contains('/')) key.text = Concat(map_namespace, "/", key.text);
  if (key.text.starts_with("_/")) key.text.erase(0, 2);
  return key;
}

std::string ItemsText(const Edn& edn, std::string_view map_namespace) {
  const bool is_map = edn.kind == Edn::Kind::kMap;
  std::vector<std::string> items;
  for (size_t i = 0; i < edn.items.size(); ++i) {
    items.push_back(map_namespace.empty() ? CanonicalText(edn.items[i])
                                          : CanonicalText(QualifyKey(edn.items[i], map_namespace)));
    if (is_map) ConcatTo(&items.back(), " ", CanonicalText(edn.items[++i]));
  }
  if (!edn.is_list()) {
    std::ranges::sort(items);
    items.erase(std::ranges::unique(items).begin(), items.end());
  }
  return absl::StrJoin(items, ",");
}

std::string UntaggedText(const Edn& edn, std::string_view tag, std::string_view map_namespace) {
  switch (edn.kind) {
    case Edn::Kind::kNil:
      return "null";
    case Edn::Kind::kBool:
      return edn.text;
    case Edn::Kind::kNumber:
      return edn.from_json ? edn.text : NumberText(edn.text);
    case Edn::Kind::kString:
      return StringText(NormalizeTaggedString(tag, edn.text));
    case Edn::Kind::kKeyword:
      return ":" + edn.text;
    case Edn::Kind::kSymbol:
      if (edn.text.starts_with('\\')) return CharacterText(std::string_view(edn.text).substr(1));
      return edn.text == "null" ? "'null" : edn.text;  // keep the symbol `null` distinct from nil
    case Edn::Kind::kList:
      return Concat("[", ItemsText(edn, ""), "]");
    case Edn::Kind::kSet:
      return Concat("#{", ItemsText(edn, ""), "}");
    case Edn::Kind::kMap:
      return Concat("{", ItemsText(edn, map_namespace), "}");
  }
  return "";
}

}  // namespace

std::string CanonicalText(const Edn& edn) {
  std::string text;
  std::string_view last_tag, map_namespace;
  for (const std::string_view tag : edn.tags) {
    if (tag.starts_with(':') && edn.kind == Edn::Kind::kMap) {
      map_namespace = tag.substr(1);
    } else {
      ConcatTo(&text, "#", tag, " ");
      last_tag = tag;
    }
  }
  return text + UntaggedText(edn, last_tag, map_namespace);
}

}  // namespace tidemark::check
