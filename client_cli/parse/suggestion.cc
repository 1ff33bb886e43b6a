#include "client_cli/parse/suggestion.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "client_cli/parse/completion.h"
#include "common/base/concat.h"
#include "common/text/spelling.h"

namespace tidemark::cli {
namespace {

// Maps command names from other stores and shells to ours.
constexpr std::pair<std::string_view, std::string_view> kCommandsOfOtherTools[] = {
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

std::string NearestCommand(const std::string& typed, ClusterMode mode) {
  for (const auto& [other_name, command] : kCommandsOfOtherTools) {
    if (absl::AsciiStrToLower(typed) == other_name) return std::string(command);
  }
  return Nearest(typed, FindCompletions("", {}, mode));
}

std::string GuessIntendedWord(const std::vector<Word>& words, ClusterMode mode) {
  const CommandHelp* const help = FindCommand(words.front().text);
  if (help == nullptr) return NearestCommand(words.front().text, mode);
  if (help->name == "help" && words.size() == 2) return NearestCommand(words[1].text, mode);
  std::vector<std::string> options = FindCompletions(Concat(help->name, " --"), {});
  options.insert(options.end(), std::begin(kCommonOptions), std::end(kCommonOptions));
  for (const Word& word : words) {
    if (word.is_single_quoted || !word.text.starts_with("--")) continue;
    const bool is_misplaced =
        &word != &words.back() && std::ranges::count(kCommonOptions, word.text) > 0;
    if (is_misplaced) return Concat(word.text, " after the last argument");
    if (std::string nearest = Nearest(word.text, options); !nearest.empty()) return nearest;
  }
  return "";
}

}  // namespace

std::string SuggestionFor(const std::vector<Word>& words, ClusterMode mode) {
  for (size_t i = 1; i < words.size(); ++i) {
    const bool ends_command = !words[i - 1].is_single_quoted && words[i - 1].text.ends_with(';');
    if (ends_command && FindCommand(words[i].text) != nullptr) {
      return "put each command on a line of its own, because only -c splits commands at a "
             "semicolon";
    }
  }
  const std::string intended = words.empty() ? "" : GuessIntendedWord(words, mode);
  return intended.empty() ? "" : Concat("did you mean ", intended, "?");
}

}  // namespace tidemark::cli
