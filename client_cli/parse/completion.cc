#include "client_cli/parse/completion.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "client_cli/output/keys.h"
#include "client_cli/parse/words.h"
#include "common/text/character.h"

namespace tidemark::cli {
namespace {

constexpr std::string_view kOperationWords[] = {
    "r", "w", "w_keep_ttl", "append", "add", "delete", "set_ttl", "set_ttl_if_none", "if_index"};

std::vector<std::string> CommandNames(ClusterMode mode) {
  std::vector<std::string> names;
  for (const CommandHelp& command : AllCommands()) {
    // For a remote cluster, omit the commands that do not work there. For a local cluster, list
    // them all, since an unavailable command explains how to enable it.
    if (mode == ClusterMode::kRemote && !WorksInMode(command, mode)) continue;
    names.emplace_back(command.name);
    names.insert(names.end(), command.aliases.begin(), command.aliases.end());
  }
  return names;
}

// Returns the command's arguments that are neither options nor keys.
std::vector<std::string> PositionalCandidates(std::string_view command,
                                              const std::vector<std::string>& nodes,
                                              ClusterMode mode) {
  if (command == "help") return CommandNames(mode);
  if (command == "session") return {"reset"};
  if (command == "members") {
    std::vector<std::string> words = {"add", "remove", "replace", "promote", "demote"};
    words.append_range(nodes);
    return words;
  }
  if (command == "txn") return {std::begin(kOperationWords), std::end(kOperationWords)};
  if (command == "backup") return {"check"};
  if (command == "use") {
    std::vector<std::string> words = nodes;
    words.insert(words.end(), {"leader", "follower"});
    return words;
  }
  for (std::string_view node_command :
       {"status", "kill", "restart", "partition", "lag", "hold", "transfer"}) {
    if (command == node_command) return nodes;
  }
  return {};
}

std::vector<std::string> ArgumentCandidates(std::string_view typed_command,
                                            const std::vector<std::string>& nodes,
                                            ClusterMode mode) {
  const CommandHelp* const command = FindCommand(typed_command);
  if (command == nullptr) return {};
  std::vector<std::string> arguments = PositionalCandidates(command->name, nodes, mode);
  for (std::string& option : OptionsOf(*command)) arguments.push_back(std::move(option));
  return arguments;
}

// Resolves an alias.
std::string_view CanonicalCommandName(std::string_view typed) {
  const CommandHelp* const help = FindCommand(typed);
  return help == nullptr ? "" : help->name;
}

bool IsOneOf(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::contains(words, word);
}

// Returns how many leading bytes of `text` can be typed without quotes.
size_t UnquotedPrefixLength(std::string_view text) {
  if (text.find_first_of("\"'{[#") == 0 || text.starts_with("--")) return 0;
  for (std::string_view rest = text; !rest.empty();) {
    const size_t prefix_length = text.size() - rest.size();
    const Character character = TakeCharacter(&rest);
    if (!character.plain || character.code == ' ') return prefix_length;
  }
  return text.size();
}

// Returns `key` as it must be typed, with quotes if it would otherwise parse as, say, a number.
std::string QuoteKeyIfNeeded(const std::string& key) {
  const json::Json string = json::Json::String(key);
  const bool is_unquoted = !key.empty() && UnquotedPrefixLength(key) == key.size();
  return is_unquoted && !json::ParseJson(key).ok() ? key : RenderJson(string.Canonical());
}

}  // namespace

std::vector<std::string> OptionsOf(const CommandHelp& command) {
  if (command.name == "keys") return OptionsOf(*FindCommand("scan"));
  std::string option_text(command.usage);
  for (const absl::string_view line : absl::StrSplit(std::string(command.details), '\n')) {
    if (absl::StartsWith(line, "    --")) option_text.append(line.data(), line.size());
  }
  std::vector<std::string> options;
  for (const absl::string_view word : absl::StrSplit(option_text, absl::ByAnyChar(" [],:"))) {
    std::string option(word);
    const bool is_known =
        std::ranges::count(options, option) + std::ranges::count(kCommonOptions, option) > 0;
    if (option.size() > 2 && option.starts_with("--") && !is_known) {
      options.push_back(std::move(option));
    }
  }
  return options;
}

std::optional<std::string> KeyPrefixBeforeCursor(std::string_view line_before_cursor) {
  const size_t begin = line_before_cursor.find_last_of(" \t") + 1;
  std::string typed(line_before_cursor.substr(begin));
  const absl::StatusOr<std::vector<Word>> words = SplitWords(line_before_cursor.substr(0, begin));
  if (!words.ok() || words->empty() || typed.starts_with('-') ||
      UnquotedPrefixLength(typed) < typed.size()) {
    return std::nullopt;
  }
  const std::string_view command = CanonicalCommandName(words->front().text);
  const std::string& previous_word = words->back().text;
  if (command == "txn" && std::ranges::count(kOperationWords, previous_word) > 0) return typed;
  if (command == "mget" && !IsOneOf(previous_word, {"--max-staleness", "--if-behind"})) {
    return typed;
  }
  const bool takes_prefix = IsOneOf(command, {"keys", "scan", "count", "watch", "delete-prefix"});
  if (takes_prefix && IsOneOf(previous_word, {"--start", "--end", "--after", "--key"})) {
    return typed;
  }
  if (command == "export" && previous_word == "--prefix") return typed;
  const bool is_first_argument =
      std::all_of(words->begin() + 1, words->end(), [](const Word& word) {
        return IsOneOf(word.text, {"--leader", "--explain", "--meta", "--reverse", "--keys-only"});
      });
  if (is_first_argument && (takes_prefix || IsOneOf(command, {"get", "read", "write", "delete",
                                                              "cas", "increment", "take"}))) {
    return typed;
  }
  return std::nullopt;
}

KeyCompletion CompleteKey(const std::string& typed, const KeyPage& page) {
  if (page.keys.size() == 1 && !page.has_more) {
    return {QuoteKeyIfNeeded(page.keys.front()) + " ", {}};
  }
  // Do not extend the word if more pages exist, since their keys may share a shorter prefix.
  const std::string common_prefix = page.has_more ? typed : LongestCommonPrefix(page.keys);
  const size_t unquoted_length = UnquotedPrefixLength(common_prefix);
  if (unquoted_length > typed.size()) return {common_prefix.substr(0, unquoted_length), {}};
  KeyCompletion completion{typed, {}};
  for (const std::string& key : page.keys) completion.candidates.push_back(QuoteKeyIfNeeded(key));
  if (page.has_more) completion.candidates.emplace_back("…");
  return completion;
}

std::string_view WordBeforeCursor(std::string_view line_before_cursor) {
  const size_t blank_offset = line_before_cursor.find_last_of(" \t|");
  return blank_offset == std::string_view::npos ? line_before_cursor
                                                : line_before_cursor.substr(blank_offset + 1);
}

std::vector<std::string> FindCompletions(std::string_view line_before_cursor,
                                         const std::vector<std::string>& nodes, ClusterMode mode) {
  const size_t begin =
      std::min(line_before_cursor.find_first_not_of(" \t"), line_before_cursor.size());
  const std::string_view line = line_before_cursor.substr(begin);
  const size_t blank_offset = line.find_first_of(" \t");
  std::vector<std::string> candidates =
      blank_offset == std::string_view::npos
          ? CommandNames(mode)
          : ArgumentCandidates(line.substr(0, blank_offset), nodes, mode);
  std::string word(WordBeforeCursor(line));
  if (blank_offset == std::string_view::npos) absl::AsciiStrToLower(&word);
  // Offer the global options only after three characters, or they would clutter every list.
  if (blank_offset != std::string_view::npos && word.size() > 2) {
    candidates.insert(candidates.end(), std::begin(kCommonOptions), std::end(kCommonOptions));
  }
  std::erase_if(candidates, [&](const std::string& candidate) {
    return std::string_view(candidate).substr(0, word.size()) != word;
  });
  return candidates;
}

std::string LongestCommonPrefix(const std::vector<std::string>& texts) {
  if (texts.empty()) return "";
  std::string common_prefix = texts.front();
  for (const std::string& text : texts) {
    auto [differs, unused] = std::ranges::mismatch(common_prefix, text);
    common_prefix.erase(differs, common_prefix.end());
  }
  return common_prefix;
}

}  // namespace tidemark::cli
