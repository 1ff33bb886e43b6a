#include "client_cli/parse/typos.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <variant>

#include "absl/strings/str_replace.h"
#include "common/base/concat.h"
#include "common/json/scan.h"
#include "common/process/typed_values.h"
#include "common/text/one_line.h"

namespace tidemark::cli {
namespace {

std::string Excerpt(const Word& word) { return OneLine(word.text, 40); }

bool IsUnquoted(const Word& word) {
  return !word.is_single_quoted && word.text.substr(0, 1).find_first_of("\"[{") != 0;
}

// Finds a word that begins with a curly quote. Curly quotes later in a word are ignored here,
// since they may be intended.
std::string FindCurlyQuote(const std::vector<Word>& words) {
  constexpr std::string_view kCurlyQuotes[] = {"“", "”", "„", "‘", "’", "‚", "«", "»"};
  for (const Word& word : words) {
    const auto begins_with = [&word](std::string_view quote) {
      return word.text.starts_with(quote);
    };
    if (word.is_single_quoted || std::ranges::none_of(kCurlyQuotes, begins_with)) continue;
    return Concat("the curly quotes of ", Excerpt(word),
                  " are taken as text; only straight quotes (\" or ') enclose a value");
  }
  return "";
}

// `write KEY --file=FILE` is no option, or an untrusted value could read local files.
std::string FindJoinedFileOption(const Command& command, const std::vector<Word>& words) {
  if (std::get_if<Write>(std::get_if<client::WriteRequest>(&command)) == nullptr) return "";
  for (const Word& word : words) {
    const std::string name = word.text.substr(0, word.text.find('='));
    if (word.is_single_quoted || name == word.text || (name != "--file" && name != "--json-file")) {
      continue;
    }
    return Concat(Excerpt(word), " is taken as text; to write a file's contents, type ", name,
                  " FILE, without the =");
  }
  return "";
}

std::string FindPastedCharacterOrBackslash(const std::vector<Word>& words) {
  for (const Word& word : words) {
    if (!IsUnquoted(word)) continue;
    // The ideographic space is at home in Chinese and Japanese text.
    const std::string_view pasted_character =
        PastedCharacterIn(absl::StrReplaceAll(word.text, {{"\u3000", ""}}));
    const bool is_apostrophe = pasted_character == "a curly quote" &&
                               word.text.find("’") != std::string::npos &&
                               word.text.find("‘") == std::string::npos;
    if (!pasted_character.empty() && !is_apostrophe) {
      return Concat(Excerpt(word), " has ", pasted_character, ", which is taken as text");
    }
    if (&word == &words.back() && word.text.ends_with('\\')) {
      return "the \\ at the end is taken as text: a command cannot continue on the next line";
    }
  }
  return "";
}

std::string FindSemicolonOrBrokenJson(const std::vector<Word>& words) {
  for (size_t i = 1; i < words.size(); ++i) {
    const Word& word = words[i];
    if (IsUnquoted(word) && word.text.ends_with(';')) {
      return Concat("the ; of ", Excerpt(word),
                    " is taken as text: a command needs none at its end");
    }
    // The first argument is a key, which may well look like {user}:1.
    if (i == 1 || !word.is_single_quoted || word.text.find_first_of("[{") != 0) continue;
    // Unlike ParseJson, this builds no tree.
    if (json::ScanJson(word.text, json::ParseLimits().max_depth)) continue;
    json::ParseError error;
    if (!json::ParseJson(word.text, {}, &error).ok()) {
      return Concat(Excerpt(word), " is not JSON: ", error.what);
    }
  }
  return "";
}

}  // namespace

std::string FindTypoInArguments(const Command& command, const std::vector<Word>& words) {
  const std::string typo = FindJoinedFileOption(command, words);
  return typo.empty() ? FindCurlyQuote(words) : typo;
}

std::string FindTypoInLine(const Command& command, const std::vector<Word>& words) {
  std::string typo = FindTypoInArguments(command, words);
  if (typo.empty()) typo = FindPastedCharacterOrBackslash(words);
  if (typo.empty() && ChangesKeys(command)) typo = FindSemicolonOrBrokenJson(words);
  return typo;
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
