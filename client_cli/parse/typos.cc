#include "client_cli/parse/typos.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <variant>

#include "absl/strings/ascii.h"
#include "common/base/concat.h"
#include "common/json/scan.h"
#include "common/json/skip.h"
#include "common/process/typed_values.h"
#include "common/text/character.h"
#include "common/text/one_line.h"

namespace tidemark::cli {
namespace {

std::string Excerpt(const Word& word) { return OneLine(word.text, 40); }

bool IsUnquoted(const Word& word) {
  return !word.is_single_quoted && word.text.substr(0, 1).find_first_of("\"[{") != 0;
}

// What editors and keyboards put in place of straight quotes.
constexpr std::string_view kCurlyQuotes[] = {"“", "”", "„", "‘", "’", "‚"};

bool BeginsWithCurlyQuote(std::string_view text) {
  return std::ranges::any_of(kCurlyQuotes, [text](auto quote) { return text.starts_with(quote); });
}

bool EndsWithCurlyQuote(std::string_view text) {
  return std::ranges::any_of(kCurlyQuotes, [text](auto quote) { return text.ends_with(quote); });
}

// Returns VALUE for --option=VALUE, and any other word unchanged.
std::string_view WithoutOptionName(std::string_view text) {
  return text.starts_with("--") ? text.substr(text.find('=') + 1) : text;
}

// Finds curly quotes that enclose whole words, as straight ones would. Any others are ordinary
// text.
std::string FindCurlyQuotes(const std::vector<Word>& words) {
  const Word* opening_word = nullptr;
  for (const Word& word : words) {
    if (!IsUnquoted(word)) continue;
    if (BeginsWithCurlyQuote(WithoutOptionName(word.text))) opening_word = &word;
    if (opening_word == nullptr || !EndsWithCurlyQuote(word.text)) continue;
    return Concat("the curly quotes of ", Excerpt(*opening_word),
                  " are taken as text; only straight quotes (\" or ') enclose a value");
  }
  return "";
}

// In `write --file=FILE KEY`, the first word is the key, or an untrusted key could read local
// files.
std::string FindJoinedFileOption(const Command& command, const std::vector<Word>& words) {
  if (std::get_if<Write>(std::get_if<client::WriteRequest>(&command)) == nullptr) return "";
  const Word& key = words[1];
  const std::string name = key.text.substr(0, key.text.find('='));
  if (key.is_single_quoted || name == key.text || (name != "--file" && name != "--json-file")) {
    return "";
  }
  return Concat(Excerpt(key), " is taken as text; to write a file's contents, type ", name,
                " FILE, without the =");
}

// Whether a special space beside this byte is likely to be typography, as in French or Thai.
bool SuggestsTypography(char neighbour) {
  return !absl::ascii_isascii(static_cast<unsigned char>(neighbour)) ||
         std::string_view("!?:;%").contains(neighbour);
}

// Names a special space or an invisible character that seems to have been pasted with a command.
std::string_view FindPastedSpace(std::string_view text) {
  for (std::string_view rest = text; !rest.empty();) {
    const std::string_view before = text.substr(0, text.size() - rest.size());
    const Character character = TakeCharacter(&rest);
    // The ideographic space is at home in Chinese and Japanese text.
    if (character.code < 0x80 || character.code == 0x3000) continue;
    const std::string_view name = PastedCharacterIn(character.bytes);
    if (name.empty() || name == "a curly quote") continue;
    if (before.empty() || rest.empty()) return name;
    if (!SuggestsTypography(before.back()) && !SuggestsTypography(rest.front())) return name;
  }
  return "";
}

// A text that has the character elsewhere too, such as C:\temp\ or a=1;b=2;, probably means it.
bool HasOnlyAtItsEnd(std::string_view text, char c) {
  return text.ends_with(c) && text.find(c) == text.size() - 1;
}

std::string FindPastedSpaceOrBackslash(const std::vector<Word>& words) {
  for (const Word& word : words) {
    if (!IsUnquoted(word)) continue;
    if (const std::string_view name = FindPastedSpace(word.text); !name.empty()) {
      return Concat(Excerpt(word), " has ", name, ", which is taken as text");
    }
    if (&word == &words.back() && HasOnlyAtItsEnd(word.text, '\\')) {
      return "the \\ at the end is taken as text: a command cannot continue on the next line";
    }
  }
  return "";
}

std::string FindFinalSemicolon(const std::vector<Word>& words) {
  for (const Word& word : words) {
    if (!IsUnquoted(word) || !HasOnlyAtItsEnd(word.text, ';')) continue;
    return Concat("the ; of ", Excerpt(word), " is taken as text: a command needs none at its end");
  }
  return "";
}

// Whether the text begins as an object or a list does: {"a", {a: or [1, for example. A log line, a
// template or a link in brackets does not.
bool ResemblesJson(std::string_view text) {
  if (text.find_first_of("[{") != 0 || text.starts_with("{{")) return false;
  const size_t item_offset = std::min(text.find_first_not_of("[{ \t"), text.size());
  const std::string_view item = text.substr(item_offset);
  if (item.starts_with('"') || BeginsWithCurlyQuote(item)) return true;
  const bool has_text_after_brackets = json::SkipValue(text, 0) < text.size();
  if (has_text_after_brackets) return false;
  const bool is_in_object = text[text.find_last_of("[{", item_offset)] == '{';
  const size_t separator_offset = item.find_first_of(",:]}");
  return separator_offset != std::string_view::npos &&
         item[separator_offset] == (is_in_object ? ':' : ',');
}

std::string FindBrokenJson(const std::vector<Word>& values) {
  for (const Word& value : values) {
    if (!value.is_single_quoted || !ResemblesJson(value.text)) continue;
    // Unlike ParseJson, this builds no tree.
    if (json::ScanJson(value.text, json::ParseLimits().max_depth)) continue;
    json::ParseError error;
    if (!json::ParseJson(value.text, {}, &error).ok()) {
      return Concat(Excerpt(value), " is not JSON: ", error.what);
    }
  }
  return "";
}

}  // namespace

std::string FindTypoInArguments(const Command& command, const std::vector<Word>& words) {
  const std::string typo = FindJoinedFileOption(command, words);
  return typo.empty() ? FindCurlyQuotes(words) : typo;
}

std::string FindTypoInLine(const Command& command, const std::vector<Word>& words,
                           const std::vector<Word>& values) {
  std::string typo = FindTypoInArguments(command, words);
  if (typo.empty()) typo = FindPastedSpaceOrBackslash(words);
  if (typo.empty() && ChangesKeys(command)) typo = FindFinalSemicolon(words);
  return typo.empty() ? FindBrokenJson(values) : typo;
}

bool ChangesKeys(const Command& command) {
  if (const auto* const write = std::get_if<client::WriteRequest>(&command)) {
    return !std::holds_alternative<client::ChangeMember>(*write);
  }
  return std::holds_alternative<WriteFromFile>(command) ||
         std::holds_alternative<SingleKeyTxn>(command) ||
         std::holds_alternative<DeleteByPrefix>(command);
}

}  // namespace tidemark::cli
