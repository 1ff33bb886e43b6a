// Tab completion.
#ifndef TIDEMARK_CLIENT_CLI_PARSE_COMPLETION_H_
#define TIDEMARK_CLIENT_CLI_PARSE_COMPLETION_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client_cli/parse/help.h"

namespace tidemark::cli {

// Options that may follow any command.
inline constexpr const char* kCommonOptions[] = {"--json", "--raw", "--fail-on-missing", "--trace"};

// Returns the options that the command's help names in its usage, and in the lines of its details
// that begin with an option. Other lines also mention the options of other commands.
std::vector<std::string> OptionsOf(const CommandHelp& command);

// Returns the part of the current word before the cursor; empty after a blank.
std::string_view WordBeforeCursor(std::string_view line_before_cursor);

// Returns what the current word can be completed to: the names of commands at the beginning of the
// line, and after a command its arguments, which may be nodes, commands or options.
std::vector<std::string> FindCompletions(std::string_view line_before_cursor,
                                         const std::vector<std::string>& nodes,
                                         ClusterMode mode = ClusterMode::kAny);

// The first page of keys with some prefix.
struct KeyPage {
  std::vector<std::string> keys;
  bool has_more = false;
};

// Returns the current word if it is an unquoted prefix of a key argument.
std::optional<std::string> KeyPrefixBeforeCursor(std::string_view line_before_cursor);

struct KeyCompletion {
  std::string word;                     // replaces what was typed
  std::vector<std::string> candidates;  // the candidates to list if `word` cannot be extended
};
// Completes `typed` from the keys in `page`. REQUIRES: the page has a key.
KeyCompletion CompleteKey(const std::string& typed, const KeyPage& page);

// Returns the longest common prefix of `texts`; empty if there are none.
std::string LongestCommonPrefix(const std::vector<std::string>& texts);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_PARSE_COMPLETION_H_
