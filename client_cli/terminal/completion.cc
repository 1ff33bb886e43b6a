#include "client_cli/terminal/completion.h"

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

constexpr std::string_view kOperationWords[] = {"r",      "w",       "append",          "add",
                                                "delete", "set_ttl", "set_ttl_if_none", "if_index"};

std::vector<std::string> CommandNames(Mode mode) {
  std::vector<std::string> names;
  for (const CommandHelp& command : AllCommands()) {
    // For a remote cluster, omit the commands that do not work there. For a local cluster, list
    // them all, since an unavailable command explains how to enable it.
    if (mode == Mode::kRemote && !Works(command, mode)) continue;
    names.emplace_back(command.name);
    names.insert(names.end(), command.aliases.begin(), command.aliases.end());
  }
  return names;
}

// Returns the options that the command's help names in its usage, and in the lines of its details
// that begin with an option. Other lines also mention the options of other commands.
std::vector<std::string> OptionsOf(const CommandHelp& command) {
  if (command.name == "keys") return OptionsOf(*FindCommand("scan"));
  std::string listed(command.usage);
  for (const absl::string_view line : absl::StrSplit(std::string(command.details), '\n')) {
    if (absl::StartsWith(line, "    --")) listed.append(line.data(), line.size());
  }
  std::vector<std::string> options;
  for (const absl::string_view word : absl::StrSplit(listed, absl::ByAnyChar(" [],:"))) {
    std::string option(word);
    const bool is_known =
        std::ranges::count(options, option) + std::ranges::count(kOptionsOfAll, option) > 0;
    if (option.size() > 2 && option.starts_with("--") && !is_known) {
      options.push_back(std::move(option));
    }
  }
  return options;
}

// Returns the command's arguments that are neither options nor keys.
std::vector<std::string> WordsOf(std::string_view command, const std::vector<std::string>& nodes,
                                 Mode mode) {
  if (command == "help") return CommandNames(mode);
  if (command == "session") return {"reset"};
  if (command == "members") {
    std::vector<std::string> words = {"add", "remove", "replace", "promote", "demote"};
    words.insert(words.end(), nodes.begin(), nodes.end());
    return words;
  }
  if (command == "txn") return {std::begin(kOperationWords), std::end(kOperationWords)};
  if (command == "backup") return {"check"};
  if (command == "use") {
    std::vector<std::string> words = nodes;
    words.insert(words.end(), {"leader", "follower"});
    return words;
  }
  for (std::string_view takes_nodes :
       {"status", "kill", "restart", "partition", "lag", "hold", "transfer"}) {
    if (command == takes_nodes) return nodes;
  }
  return {};
}

std::vector<std::string> ArgumentsOf(std::string_view typed_command,
                                     const std::vector<std::string>& nodes, Mode mode) {
  const CommandHelp* const command = FindCommand(typed_command);
  if (command == nullptr) return {};
  std::vector<std::string> arguments = WordsOf(command->name, nodes, mode);
  for (std::string& option : OptionsOf(*command)) arguments.push_back(std::move(option));
  return arguments;
}

// Resolves an alias.
std::string_view NameOfCommand(std::string_view typed) {
  const CommandHelp* const help = FindCommand(typed);
  return help == nullptr ? "" : help->name;
}

bool IsAmong(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::find(words.begin(), words.end(), word) != words.end();
}

// Returns how many leading bytes of `text` can be typed without quotes.
size_t PlainBytes(std::string_view text) {
  if (text.find_first_of("\"'{[#") == 0 || text.starts_with("--")) return 0;
  for (std::string_view rest = text; !rest.empty();) {
    const size_t before = text.size() - rest.size();
    const Character next = TakeCharacter(&rest);
    if (!next.plain || next.code == ' ') return before;
  }
  return text.size();
}

// Returns `key` as it must be typed, with quotes if it would otherwise parse as, say, a number.
std::string WordFor(const std::string& key) {
  const json::Json string = json::Json::String(key);
  const bool plain = !key.empty() && PlainBytes(key) == key.size();
  return plain && !json::ParseJson(key).ok() ? key : Shown(string.Canonical());
}

}  // namespace

std::optional<std::string> KeyBefore(std::string_view line_before_cursor) {
  const size_t begin = line_before_cursor.find_last_of(" \t") + 1;
  std::string typed(line_before_cursor.substr(begin));
  const absl::StatusOr<std::vector<Word>> words = SplitWords(line_before_cursor.substr(0, begin));
  if (!words.ok() || words->empty() || typed.starts_with('-') || PlainBytes(typed) < typed.size()) {
    return std::nullopt;
  }
  const std::string_view command = NameOfCommand(words->front().text);
  const std::string& last = words->back().text;
  if (command == "txn" && std::ranges::count(kOperationWords, last) > 0) return typed;
  if (command == "mget" && !IsAmong(last, {"--max-staleness", "--if-behind"})) return typed;
  const bool takes_prefix = IsAmong(command, {"keys", "scan", "count", "watch", "delete-prefix"});
  if (takes_prefix && IsAmong(last, {"--start", "--end", "--after", "--key"})) return typed;
  if (command == "export" && last == "--prefix") return typed;
  const bool is_first = std::all_of(words->begin() + 1, words->end(), [](const Word& one) {
    return IsAmong(one.text, {"--leader", "--explain", "--meta", "--reverse", "--keys-only"});
  });
  if (is_first && (takes_prefix || IsAmong(command, {"get", "read", "write", "delete", "cas",
                                                     "increment", "take"}))) {
    return typed;
  }
  return std::nullopt;
}

KeyCompletion CompleteKey(const std::string& typed, const KeyPage& page) {
  if (page.keys.size() == 1 && !page.more) return {WordFor(page.keys.front()) + " ", {}};
  // Do not extend the word if more pages exist, since their keys may share a shorter prefix.
  const std::string common = page.more ? typed : CommonBeginning(page.keys);
  const size_t plain = PlainBytes(common);
  if (plain > typed.size()) return {common.substr(0, plain), {}};
  KeyCompletion completion{typed, {}};
  for (const std::string& key : page.keys) completion.shown.push_back(WordFor(key));
  if (page.more) completion.shown.emplace_back("…");
  return completion;
}

std::string_view WordBefore(std::string_view line_before_cursor) {
  const size_t blank = line_before_cursor.find_last_of(" \t|");
  return blank == std::string_view::npos ? line_before_cursor
                                         : line_before_cursor.substr(blank + 1);
}

std::vector<std::string> Completions(std::string_view line_before_cursor,
                                     const std::vector<std::string>& nodes, Mode mode) {
  const size_t begin =
      std::min(line_before_cursor.find_first_not_of(" \t"), line_before_cursor.size());
  const std::string_view line = line_before_cursor.substr(begin);
  const size_t blank = line.find_first_of(" \t");
  std::vector<std::string> candidates = blank == std::string_view::npos
                                            ? CommandNames(mode)
                                            : ArgumentsOf(line.substr(0, blank), nodes, mode);
  std::string word(WordBefore(line));
  if (blank == std::string_view::npos) absl::AsciiStrToLower(&word);
  // Offer the global options only after three characters, or they would clutter every list.
  if (blank != std::string_view::npos && word.size() > 2) {
    candidates.insert(candidates.end(), std::begin(kOptionsOfAll), std::end(kOptionsOfAll));
  }
  std::erase_if(candidates, [&](const std::string& candidate) {
    return std::string_view(candidate).substr(0, word.size()) != word;
  });
  return candidates;
}

std::string CommonBeginning(const std::vector<std::string>& texts) {
  if (texts.empty()) return "";
  std::string common = texts.front();
  for (const std::string& text : texts) {
    auto [differs, unused] = std::mismatch(common.begin(), common.end(), text.begin(), text.end());
    common.erase(differs, common.end());
  }
  return common;
}

}  // namespace tidemark::cli
