#include "client_cli/parse/suggestion.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "client_cli/terminal/completion.h"
#include "common/base/concat.h"
#include "common/text/spelling.h"

namespace tidemark::cli {
namespace {

// Maps command names from other stores and shells to ours.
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
