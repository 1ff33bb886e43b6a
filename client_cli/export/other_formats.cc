#include "client_cli/export/other_formats.h"

#include <algorithm>
#include <initializer_list>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "common/base/concat.h"
#include "common/process/names.h"
#include "common/process/typed_values.h"
#include "common/text/one_line.h"
#include "common/text/packed_format.h"
#include "common/text/text_file.h"

namespace tidemark::cli {
namespace {

bool BeginsWithAny(std::string_view text, std::initializer_list<std::string_view> prefixes) {
  return std::ranges::any_of(prefixes, [text](auto prefix) { return text.starts_with(prefix); });
}

std::string DescribeBinaryFormat(std::string_view text) {
  if (const std::string packed_format = DescribePackedFormat(text); !packed_format.empty()) {
    return "the file is " + packed_format;
  }
  if (text.starts_with("TIDESNAP")) {
    return Concat("the file is a backup, not an export: `", NameOf(Program::kNode),
                  " restore` reads it, and its `dump FILE --export` makes an export of it");
  }
  if (text.starts_with("REDIS0")) return "the file is a dump of Redis: convert it to JSON";
  for (const TextLine& line : TextLines(text.substr(0, kFormatBytes))) {
    if (!line.problem.empty()) return std::string(line.problem);
  }
  return "";
}

std::string_view DescribeTextFormat(std::string_view line) {
  if (BeginsWithAny(line, {"#", "//", "/*"})) return "JSON has no comments";
  if (line.find('{') < line.find_first_of(",;\t=")) return "other text stands before the object";
  const size_t separator = line.find_first_of(",;\t=:");
  if (separator == std::string_view::npos || line[separator] == ':') return "";
  return line[separator] == '=' ? "this looks like KEY=VALUE lines"
                                : "this looks like a table (CSV or TSV)";
}

// Explains non-JSON syntax, such as NaN, at the start of `rest`. Empty if none is recognized.
std::string DescribeNonJsonSyntax(std::string_view rest) {
  if (BeginsWithAny(rest, {"NaN", "nan", "Infinity", "-Infinity", "inf", "-inf"})) {
    return "JSON has no NaN and no Infinity: write null or a string";
  }
  if (BeginsWithAny(rest, {"True", "False", "None"})) return "JSON spells true, false and null";
  if (BeginsWithAny(rest, {"#", "//", "/*"})) return "JSON has no comments";
  if (rest.starts_with('\'')) return "JSON needs double quotes, not single quotes";
  const std::string_view pasted_character = PastedCharacterIn(rest.substr(0, 3));
  return pasted_character.empty() ? "" : Concat("JSON does not allow ", pasted_character, " here");
}

// Returns advice with a jq command. The command re-encodes each decoded value to detect invalid
// UTF-8, which jq turns into U+FFFD. It outputs one array, so that jq prints nothing on failure.
std::string JqAdvice(std::string_view format, std::string_view rows) {
  return Concat(
      "this is ", format,
      R"(, in Base64: convert it with jq 'def text($key): (. // "") as $raw | $raw | @base64d | )"
      R"(if @base64 == $raw then . else error($key + " is binary, and JSON holds only text") end; [)",
      rows, "]' FILE >keys.json, and import keys.json if jq succeeds");
}

}  // namespace

std::string ExplainInvalidJson(std::string_view text, const json::ParseError& error) {
  constexpr size_t kMaxExcerptLength = 40;
  if (std::string binary_format = DescribeBinaryFormat(text); !binary_format.empty()) {
    return binary_format;
  }
  const auto first_line = [](std::string_view source) {
    return source.substr(0, source.find_first_of("\r\n"));
  };
  const bool is_object = text.starts_with('{');
  size_t offset = is_object ? std::min(error.offset, text.size()) : 0;
  // Back up to the start of the word, since the parser may have consumed its first letters.
  while (offset > 0 && (absl::ascii_isalpha(static_cast<unsigned char>(text[offset - 1])) ||
                        text[offset - 1] == '-')) {
    --offset;
  }
  std::string cause = DescribeNonJsonSyntax(text.substr(offset));
  const size_t previous_offset =
      offset == 0 ? offset : text.find_last_not_of(" \t\r\n", offset - 1);
  if (is_object && text[previous_offset] == ',' && BeginsWithAny(text.substr(offset), {"}", "]"})) {
    cause = "JSON allows no trailing comma";
  }
  if (cause.empty()) cause = is_object ? error.what : DescribeTextFormat(first_line(text));
  const std::string_view excerpt = first_line(text.substr(offset));
  const auto newline_count = std::ranges::count(text.substr(0, offset), '\n');
  return Concat("not JSON",
                newline_count == 0 ? "" : Concat(" in line ", newline_count + 1, " of this object"),
                excerpt.empty() ? "" : Concat(" at `", OneLine(excerpt, kMaxExcerptLength), "`"),
                cause.empty() ? "" : ": ", cause);
}

std::string AdviceForOtherTool(const json::Json& object) {
  if (object.Find("problem") != nullptr && object.members().size() == 1) {
    return "the `dump` that wrote this input has failed, and has printed the reason";
  }
  const json::Json* const header = object.Find("header");
  if (object.Find("kvs") != nullptr || (header != nullptr && header->Find("revision") != nullptr)) {
    return JqAdvice(
               "etcdctl's output",
               R"jq(.kvs[]? | (.key | text("a key")) as $key | if (.lease // 0 | tonumber) != 0 )jq"
               R"jq(then error($key + " has a lease, and would never expire") )jq"
               R"jq(else {key: $key, value: (.value | text($key))} end)jq") +
           ". To leave out the keys that have a lease, write `empty` in place of the last error(…)";
  }
  if (object.Find("flags") != nullptr && object.Find("key") != nullptr) {
    return JqAdvice("Consul's export", ".[] | .key as $key | {key, value: (.value | text($key))}") +
           ". This export does not mark locks, so remove them first, or they will never expire";
  }
  if (object.Find("Flags") != nullptr && object.Find("Key") != nullptr) {
    return JqAdvice("Consul's listing",
                    R"jq(.[] | .Key as $key | if (.Session // "") != "" )jq"
                    R"jq(then error($key + " is locked by a session, and would never expire") )jq"
                    R"jq(else {key: $key, value: (.Value | text($key))} end)jq") +
           ". To leave out the locked keys, write `empty` in place of the last error(…)";
  }
  return "";
}

std::string_view AdviceForMap(const json::Json& object) {
  for (const auto& [name, unused] : object.members()) {
    if (absl::EqualsIgnoreCase(name, "key") || absl::EqualsIgnoreCase(name, "value")) return "";
  }
  return R"x( (jq '{key: "users/\(.id)", value: .}' makes a key of each record. If the file is )x"
         "one object that maps keys to values, use jq to_entries instead. The keys get no "
         "lifetime, "
         "and jq before 1.7 rounds numbers of more than 15 digits)";
}

}  // namespace tidemark::cli
