#include "client_cli/commands/suggestion.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "client_cli/terminal/completion.h"
#include "common/base/concat.h"

namespace tidemark::cli {
namespace {

// What other stores and shells call our commands.
constexpr std::pair<std::string_view, std::string_view> kHabits[] = {
    {"ls", "keys"},
    {"list", "keys"},
    {"rm", "delete"},
    {"remove", "delete"},
    {"info", "status"},
    {"dbsize", "count"},
    {"monitor", "watch"},
    {"subscribe", "watch"},
    {"multi", "txn"},
    {"begin", "txn"},
    {"get_many", "mget"},
    {"getdel", "take"},
    {"incrby", "increment"},
    {"decr", "increment KEY -1"},
    {"mset", "txn"},
    {"exists", "get"},
    {"select", "scan"},
    {"insert", "write"},
    {"unhold", "heal"},
    {"release", "heal"},
    {"cls", "clear"},
    {"q", "exit"},
    {"changes", "watch"},
    {"ttl", "get KEY --meta"},
    {"expire", "txn set_ttl KEY TIME"}};

// Counts the letters that were added, left out, replaced, or swapped with the next one.
size_t TypingErrors(std::string_view typed, std::string_view meant) {
  std::vector<std::vector<size_t>> errors(typed.size() + 1, std::vector<size_t>(meant.size() + 1));
  for (size_t i = 0; i <= typed.size(); ++i) {
    for (size_t j = 0; j <= meant.size(); ++j) {
      size_t& min = errors[i][j] = std::max(i, j);
      if (i == 0 || j == 0) continue;
      min = std::min({errors[i - 1][j] + 1, errors[i][j - 1] + 1,
                      errors[i - 1][j - 1] + (typed[i - 1] == meant[j - 1] ? 0 : 1)});
      if (i > 1 && j > 1 && typed[i - 1] == meant[j - 2] && typed[i - 2] == meant[j - 1]) {
        min = std::min(min, errors[i - 2][j - 2] + 1);
      }
    }
  }
  return errors.back().back();
}

std::string Nearest(const std::string& word, const std::vector<std::string>& known) {
  constexpr size_t kMaxName = 32;
  if (word.size() > kMaxName || std::ranges::count(known, word) > 0) return "";
  const std::string typed = absl::AsciiStrToLower(word);
  const size_t letters = typed.size() - (typed.starts_with("--") ? 2 : 0);
  if (letters < 2) return "";
  size_t min = letters > 4 ? 3 : 2;
  std::string nearest;
  for (const std::string& one : known) {
    const size_t errors = letters > 2 && one.starts_with(typed) ? 1 : TypingErrors(typed, one);
    if (errors >= min) continue;
    min = errors;
    nearest = one;
  }
  return nearest;
}

std::string NearestCommand(const std::string& typed, Mode mode) {
  for (const auto& [habit, command] : kHabits) {
    if (absl::AsciiStrToLower(typed) == habit) return std::string(command);
  }
  return Nearest(typed, Completions("", {}, mode));
}

std::string Meant(const std::vector<Word>& words, Mode mode) {
  const CommandHelp* const help = FindCommand(words.front().text);
  if (help == nullptr) return NearestCommand(words.front().text, mode);
  if (help->name == "help" && words.size() == 2) return NearestCommand(words[1].text, mode);
  std::vector<std::string> options = Completions(Concat(help->name, " --"), {});
  options.insert(options.end(), std::begin(kOptionsOfAll), std::end(kOptionsOfAll));
  for (const Word& word : words) {
    if (word.single || !word.text.starts_with("--")) continue;
    const bool is_misplaced =
        &word != &words.back() && std::ranges::count(kOptionsOfAll, word.text) > 0;
    if (is_misplaced) return Concat(word.text, " after the last argument");
    if (std::string nearest = Nearest(word.text, options); !nearest.empty()) return nearest;
  }
  return "";
}

}  // namespace

std::string SuggestionFor(const std::vector<Word>& words, Mode mode) {
  for (size_t i = 1; i < words.size(); ++i) {
    const bool ends_command = !words[i - 1].single && words[i - 1].text.ends_with(';');
    if (ends_command && FindCommand(words[i].text) != nullptr) {
      return "put each command on a line of its own, because only -c splits commands at a "
             "semicolon";
    }
  }
  const std::string meant = words.empty() ? "" : Meant(words, mode);
  return meant.empty() ? "" : Concat("did you mean ", meant, "?");
}

}  // namespace tidemark::cli
