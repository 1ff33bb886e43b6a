#include "client_cli/parse/line.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <variant>

#include "client_cli/parse/suggestion.h"
#include "client_cli/terminal/completion.h"
#include "common/base/concat.h"
#include "common/process/typed_values.h"
#include "common/text/one_line.h"

namespace tidemark::cli {
namespace {

bool LooksLikeOption(const Word& word) { return !word.single && word.text.starts_with("--"); }

std::string_view NameOfFirstWord(std::string_view text) {
  constexpr char kSpaces[] = " \t";
  text.remove_prefix(std::min(text.find_first_not_of(kSpaces), text.size()));
  const CommandHelp* const help = FindCommand(text.substr(0, text.find_first_of(kSpaces)));
  return help == nullptr ? "" : help->name;
}

// Whether words[at] is where the command expects a key. Keys may be untrusted, so a key like
// `--connect=…` must not act as a flag.
bool StandsForAKey(const std::vector<Word>& words, size_t at) {
  const CommandHelp* const help = FindCommand(words.front().text);
  if (help != nullptr && help->name == "mget") return true;
  if (at != 1 || help == nullptr) return false;
  return help->usage.find("KEY") != std::string_view::npos ||
         help->usage.find("PREFIX") <= help->name.size() + 2 || help->name == "lock";
}

// Returns where the command's own words end. For `lock`, the words after -- belong to another
// program.
size_t EndOfOwnWords(const std::vector<Word>& words) {
  const CommandHelp* const help = words.empty() ? nullptr : FindCommand(words.front().text);
  if (help == nullptr || help->name != "lock") return words.size();
  return static_cast<size_t>(std::ranges::find(words, Word{"--"}) - words.begin());
}

// Whether at least eight options directly precede words[at], which is more than any command takes
// as arguments.
bool FollowsManyOptions(const std::vector<Word>& words, size_t at,
                        const ValuesOfOption& values_of) {
  // Whether the `count` words before `at` form one option.
  const auto is_option_of = [&](size_t count) {
    if (at <= count || !LooksLikeOption(words[at - count])) return false;
    const std::string& text = words[at - count].text;
    const std::optional<size_t> values = values_of(text.substr(0, text.find('=')));
    return values && count == (text.find('=') == std::string::npos ? 1 + *values : 1);
  };
  for (int options = 0; options < 8; ++options) {
    if (!is_option_of(1) && !is_option_of(2)) return false;
    at -= is_option_of(1) ? 1 : 2;
  }
  return true;
}

std::optional<size_t> ValuesInALine(const std::string& name) {
  if (std::ranges::count(kOptionsOfAll, name) > 0) return 0;
  return std::nullopt;
}

// Warns about a word that begins with a curly quote. Curly quotes later in a word are ignored here,
// since they may be intended.
std::string WarningAboutQuotes(const std::vector<Word>& words) {
  constexpr std::string_view kOpening[] = {"“", "”", "„", "‘", "’", "‚", "«", "»"};
  for (const Word& word : words) {
    const auto begins = [&word](std::string_view quote) { return word.text.starts_with(quote); };
    if (word.single || std::ranges::none_of(kOpening, begins)) continue;
    return Concat("the curly quotes of ", OneLine(word.text, 40),
                  " are taken as text; only straight quotes (\" or ') enclose a value");
  }
  return "";
}

// `write KEY --file=FILE` writes that text. As an option, an untrusted value could read local
// files.
std::string WarningAboutFileOption(const Command& command, const std::vector<Word>& words) {
  if (std::get_if<Write>(std::get_if<client::WriteRequest>(&command)) == nullptr) return "";
  for (const Word& word : words) {
    const std::string name = word.text.substr(0, word.text.find('='));
    if (word.single || name == word.text || (name != "--file" && name != "--json-file")) continue;
    return Concat(OneLine(word.text, 40), " is taken as text; to write a file's contents, type ",
                  name, " FILE, without the =");
  }
  return "";
}

// Warns about pasted special characters or a final backslash in unquoted words.
std::string WarningAboutLine(const std::vector<Word>& words) {
  for (const Word& word : words) {
    if (word.single || word.text.find_first_of("\"[{") == 0) continue;
    const std::string_view pasted = PastedCharacterIn(word.text);
    const bool is_apostrophe = pasted == "a curly quote" &&
                               word.text.find("’") != std::string::npos &&
                               word.text.find("‘") == std::string::npos;
    if (!pasted.empty() && !is_apostrophe) {
      return Concat(OneLine(word.text, 40), " has ", pasted, ", which is taken as text");
    }
    if (&word == &words.back() && word.text.ends_with('\\')) {
      return "the \\ at the end is taken as text: a command cannot continue on the next line";
    }
  }
  return "";
}

}  // namespace

std::vector<std::string> TakeTrailingOptions(std::vector<Word>* words,
                                             const ValuesOfOption& values_of) {
  std::vector<std::string> taken;
  for (size_t at = EndOfOwnWords(*words); at-- > 1;) {
    if (!LooksLikeOption((*words)[at])) continue;
    const std::string& text = (*words)[at].text;
    const size_t equals = text.find('=');
    const bool has_value = equals != std::string::npos;
    const std::optional<size_t> values = values_of(text.substr(0, equals));
    if (!values || (has_value && (values == 0U || StandsForAKey(*words, at)))) continue;
    const size_t end = at + 1 + (has_value ? 0 : *values);
    if (end > words->size() || (end < words->size() && !LooksLikeOption((*words)[end]))) continue;
    // Stop removing options once the remaining words parse as a command. Within a long run of
    // options, skip this parse to avoid quadratic time.
    if ((taken.empty() || !FollowsManyOptions(*words, at, values_of)) && ParseCommand(*words).ok())
      break;
    for (size_t i = end; i-- > at;) {
      taken.push_back(std::move((*words)[i].text));
      words->erase(words->begin() + static_cast<ptrdiff_t>(i));
    }
  }
  std::ranges::reverse(taken);
  return taken;
}

Line ParseLine(std::string_view text, Mode mode) {
  absl::StatusOr<std::vector<Word>> words = SplitWords(text);
  if (!words.ok()) return {.command = words.status(), .name = NameOfFirstWord(text)};
  std::string warning = WarningAboutLine(*words);
  Line line = ParseLine(*std::move(words), mode);
  if (line.warning.empty()) line.warning = std::move(warning);
  return line;
}

Line ParseLine(std::vector<Word> words, Mode mode) {
  const std::vector<std::string> options = TakeTrailingOptions(&words, ValuesInALine);
  const auto has = [&options](std::string_view name) {
    return std::find(options.begin(), options.end(), name) != options.end();
  };
  Line line{ParseCommand(words), "", has("--json"), has("--raw"), has("--fail-on-missing"),
            has("--trace")};
  if (!line.command.ok()) line.suggestion = SuggestionFor(words, mode);
  const CommandHelp* const help = words.empty() ? nullptr : FindCommand(words.front().text);
  if (help != nullptr) line.name = help->name;
  if (line.command.ok()) line.warning = WarningAboutFileOption(*line.command, words);
  if (line.warning.empty()) line.warning = WarningAboutQuotes(words);
  for (const Word& word : words) {
    if (!word.single && word.text.ends_with(';')) line.with_semicolon = word.text;
  }
  return line;
}

}  // namespace tidemark::cli
