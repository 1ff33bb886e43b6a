#include "client_cli/parse/line.h"

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <utility>
#include <variant>

#include "client_cli/parse/completion.h"
#include "client_cli/parse/operand_checks.h"
#include "client_cli/parse/suggestion.h"
#include "client_cli/parse/typos.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"

namespace tidemark::cli {
namespace {

bool LooksLikeOption(const Word& word) {
  return !word.is_single_quoted && word.text.starts_with("--");
}

std::string_view CommandNameOf(std::string_view text) {
  constexpr char kSpaces[] = " \t";
  text.remove_prefix(std::min(text.find_first_not_of(kSpaces), text.size()));
  const CommandHelp* const help = FindCommand(text.substr(0, text.find_first_of(kSpaces)));
  return help == nullptr ? "" : help->name;
}

// Whether words[index] is where the command expects a key. Keys may be untrusted, so a key like
// `--connect=…` must not act as a flag.
bool IsKeyPosition(const std::vector<Word>& words, size_t index) {
  const CommandHelp* const help = FindCommand(words.front().text);
  if (help != nullptr && help->name == "mget") return true;
  if (index != 1 || help == nullptr) return false;
  return help->usage.contains("KEY") || help->usage.find("PREFIX") <= help->name.size() + 2 ||
         help->name == "lock";
}

// Returns where the command's own words end. For `lock`, the words after -- belong to another
// program.
size_t EndOfCommandWords(const std::vector<Word>& words) {
  const CommandHelp* const help = words.empty() ? nullptr : FindCommand(words.front().text);
  if (help == nullptr || help->name != "lock") return words.size();
  return static_cast<size_t>(std::ranges::find(words, Word{"--"}) - words.begin());
}

// Whether at least eight options directly precede words[index], which is more than any command
// takes as arguments.
bool FollowsManyOptions(const std::vector<Word>& words, size_t index,
                        const OptionValueCounter& count_values) {
  // Whether the `count` words before `index` form one option.
  const auto is_option_of_length = [&](size_t count) {
    if (index <= count || !LooksLikeOption(words[index - count])) return false;
    const std::string& text = words[index - count].text;
    const std::optional<size_t> value_count = count_values(text.substr(0, text.find('=')));
    return value_count && count == (!text.contains('=') ? 1 + *value_count : 1);
  };
  for (int option_count = 0; option_count < 8; ++option_count) {
    if (!is_option_of_length(1) && !is_option_of_length(2)) return false;
    index -= is_option_of_length(1) ? 1 : 2;
  }
  return true;
}

std::optional<size_t> CountCommonOptionValues(const std::string& name) {
  if (std::ranges::count(kCommonOptions, name) > 0) return 0;
  return std::nullopt;
}

// Leaves out the middle of a message that quotes a huge word.
absl::Status AbbreviateError(const absl::Status& error) {
  constexpr size_t kHeadBytes = 100;
  constexpr size_t kTailBytes = 400;
  const std::string message = MessageOf(error);
  if (message.size() <= 2 * (kHeadBytes + kTailBytes)) return error;
  const auto start_of_character = [&message](size_t offset) {
    while (offset > 0 && (message[offset] & 0xC0) == 0x80) --offset;
    return offset;
  };
  const std::string tail =
      message.substr(start_of_character(message.size() - kTailBytes), kTailBytes + 3);
  return {error.code(), Concat(message.substr(0, start_of_character(kHeadBytes)), " … ", tail)};
}

// Does for the files of a command what a shell would do for an argument that begins with ~/.
void ExpandHomeInPaths(Command* command) {
  const char* const home = std::getenv("HOME");
  if (home == nullptr || *home == '\0') return;
  const auto expand = [home](std::string* path) {
    if (*path == "~" || path->starts_with("~/")) path->replace(0, 1, home);
  };
  const auto expand_all = [&expand](auto& alternative) {
    if constexpr (requires { alternative.file; }) expand(&alternative.file);
    if constexpr (requires { alternative.directory; }) expand(&alternative.directory);
    if constexpr (requires { alternative.metrics_file; }) expand(&alternative.metrics_file);
  };
  std::visit(expand_all, *command);
}

// Removes the options that any command takes from `words`, and parses the rest.
ParsedLine ParseWords(std::vector<Word>* words, ClusterMode mode, WordSource source,
                      Operands* operands) {
  const std::vector<std::string> options = TakeTrailingOptions(words, CountCommonOptionValues);
  const auto has_option = [&options](std::string_view name) {
    return std::ranges::contains(options, name);
  };
  ParsedLine line{ParseCommand(*words, source, operands),
                  "",
                  has_option("--json"),
                  has_option("--raw"),
                  has_option("--fail-on-missing"),
                  has_option("--trace")};
  if (!line.command.ok()) {
    line.command = AbbreviateError(line.command.status());
    line.suggestion = SuggestionFor(*words, mode);
  }
  const CommandHelp* const help = words->empty() ? nullptr : FindCommand(words->front().text);
  if (help != nullptr) line.command_name = help->name;
  // This check is not part of ParseCommand, because TakeTrailingOptions would then take a refused
  // value for an option.
  if (help != nullptr && line.command.ok()) {
    const absl::Status refusal = CheckOperands(*help, *operands, mode, source);
    if (!refusal.ok()) line.command = AbbreviateError(refusal);
  }
  for (const Word& word : *words) {
    if (!word.is_single_quoted && word.text.ends_with(';')) line.word_with_semicolon = word.text;
  }
  return line;
}

}  // namespace

std::vector<std::string> TakeTrailingOptions(std::vector<Word>* words,
                                             const OptionValueCounter& count_values) {
  std::vector<std::string> trailing_options;
  for (size_t index = EndOfCommandWords(*words); index-- > 1;) {
    if (!LooksLikeOption((*words)[index])) continue;
    const std::string& text = (*words)[index].text;
    const size_t equals_offset = text.find('=');
    const bool has_value = equals_offset != std::string::npos;
    const std::optional<size_t> value_count = count_values(text.substr(0, equals_offset));
    if (!value_count || (has_value && (value_count == 0U || IsKeyPosition(*words, index)))) {
      continue;
    }
    const size_t end = index + 1 + (has_value ? 0 : *value_count);
    if (end > words->size() || (end < words->size() && !LooksLikeOption((*words)[end]))) continue;
    // Stop removing options once the remaining words parse as a command. Within a long run of
    // options, skip this parse to avoid quadratic time.
    if ((trailing_options.empty() || !FollowsManyOptions(*words, index, count_values)) &&
        ParseCommand(*words).ok()) {
      break;
    }
    for (size_t i = end; i-- > index;) {
      trailing_options.push_back(std::move((*words)[i].text));
      words->erase(words->begin() + static_cast<ptrdiff_t>(i));
    }
  }
  std::ranges::reverse(trailing_options);
  return trailing_options;
}

ParsedLine ParseLine(std::string_view text, ClusterMode mode) {
  absl::StatusOr<std::vector<Word>> words = SplitWords(text);
  if (!words.ok()) {
    const absl::Status error = absl::InvalidArgumentError(
        Concat(MessageOf(words.status()), "; if you mean that text, give it as a JSON string"));
    return {.command = AbbreviateError(error), .command_name = CommandNameOf(text)};
  }
  Operands operands;
  ParsedLine line = ParseWords(&*words, mode, WordSource::kLine, &operands);
  if (!line.command.ok()) {
    line.warning = FindTypoInLine(EmptyCommand{}, *words, {});
    return line;
  }
  ExpandHomeInPaths(&*line.command);
  const std::string typo = FindTypoInLine(*line.command, *words, operands.values);
  if (typo.empty() || !ChangesKeys(*line.command)) {
    line.warning = typo;
  } else {
    line.command =
        absl::InvalidArgumentError(Concat("nothing was written, because ", typo,
                                          ". If you mean that text, give it as a JSON string"));
  }
  return line;
}

ParsedLine ParseLine(std::vector<Word> words, ClusterMode mode) {
  Operands operands;
  ParsedLine line = ParseWords(&words, mode, WordSource::kShell, &operands);
  line.warning = FindTypoInArguments(line.command.value_or(EmptyCommand{}), words);
  return line;
}

}  // namespace tidemark::cli
