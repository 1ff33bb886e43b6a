#include "client_cli/parse/line.h"

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <utility>
#include <variant>

#include "client_cli/parse/suggestion.h"
#include "client_cli/parse/typos.h"
#include "client_cli/terminal/completion.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"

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

// Leaves out the middle of a message that quotes a huge word.
absl::Status WithoutMiddle(const absl::Status& error) {
  constexpr size_t kHead = 100;
  constexpr size_t kTail = 400;
  const std::string message = MessageOf(error);
  if (message.size() <= 2 * (kHead + kTail)) return error;
  const auto start_of_character = [&message](size_t at) {
    while (at > 0 && (message[at] & 0xC0) == 0x80) --at;
    return at;
  };
  const std::string tail = message.substr(start_of_character(message.size() - kTail), kTail + 3);
  return {error.code(), Concat(message.substr(0, start_of_character(kHead)), " … ", tail)};
}

// Does for the files of a command what a shell would do for an argument that begins with ~/.
void ExpandHomeInPaths(Command* command) {
  const char* const home = std::getenv("HOME");
  if (home == nullptr || *home == '\0') return;
  const auto expand = [home](std::string* path) {
    if (*path == "~" || path->starts_with("~/")) path->replace(0, 1, home);
  };
  const auto expand_all = [&expand](auto& one) {
    if constexpr (requires { one.file; }) expand(&one.file);
    if constexpr (requires { one.directory; }) expand(&one.directory);
    if constexpr (requires { one.metrics_file; }) expand(&one.metrics_file);
  };
  std::visit(expand_all, *command);
}

// Removes the options that any command takes from `words`, and parses the rest.
Line ParseWords(std::vector<Word>* words, Mode mode) {
  const std::vector<std::string> options = TakeTrailingOptions(words, ValuesInALine);
  const auto has = [&options](std::string_view name) {
    return std::find(options.begin(), options.end(), name) != options.end();
  };
  Line line{ParseCommand(*words), "", has("--json"), has("--raw"), has("--fail-on-missing"),
            has("--trace")};
  if (!line.command.ok()) {
    line.command = WithoutMiddle(line.command.status());
    line.suggestion = SuggestionFor(*words, mode);
  }
  const CommandHelp* const help = words->empty() ? nullptr : FindCommand(words->front().text);
  if (help != nullptr) line.name = help->name;
  for (const Word& word : *words) {
    if (!word.single && word.text.ends_with(';')) line.with_semicolon = word.text;
  }
  return line;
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
  if (!words.ok()) return {.command = WithoutMiddle(words.status()), .name = NameOfFirstWord(text)};
  Line line = ParseWords(&*words, mode);
  if (!line.command.ok()) {
    line.warning = SlipInLine(Nothing{}, *words);
    return line;
  }
  ExpandHomeInPaths(&*line.command);
  const std::string slip = SlipInLine(*line.command, *words);
  if (slip.empty() || !ChangesKeys(*line.command)) {
    line.warning = slip;
  } else {
    line.command =
        absl::InvalidArgumentError(Concat("nothing was written, because ", slip,
                                          ". If you mean that text, give it as a JSON string"));
  }
  return line;
}

Line ParseLine(std::vector<Word> words, Mode mode) {
  Line line = ParseWords(&words, mode);
  line.warning = SlipInArguments(line.command.value_or(Nothing{}), words);
  return line;
}

}  // namespace tidemark::cli
