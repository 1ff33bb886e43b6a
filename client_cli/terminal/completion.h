// Tab completion.
#ifndef TIDEMARK_CLIENT_CLI_TERMINAL_COMPLETION_H_
#define TIDEMARK_CLIENT_CLI_TERMINAL_COMPLETION_H_

#include <string>
#include <string_view>
#include <vector>

namespace tidemark::cli {

// Returns the part of the current word that stands before the cursor; empty after a blank.
std::string_view WordBefore(std::string_view line_before_cursor);

// Returns what the current word can be completed to: the names of commands at the beginning of the
// line, and after a command its arguments, which may be nodes, commands or options.
std::vector<std::string> Completions(std::string_view line_before_cursor,
                                     const std::vector<std::string>& nodes);

// Returns the longest common prefix of `texts`; empty if there are none.
std::string CommonBeginning(const std::vector<std::string>& texts);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_COMPLETION_H_
