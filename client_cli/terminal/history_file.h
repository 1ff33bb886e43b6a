// The file in which the prompt keeps the lines that were typed. It has libedit's format, which
// earlier releases read and write. libedit's own functions are not used for the file, because they
// garble some characters, such as the ideographic space, and hide most errors.
#ifndef TIDEMARK_CLIENT_CLI_TERMINAL_HISTORY_FILE_H_
#define TIDEMARK_CLIENT_CLI_TERMINAL_HISTORY_FILE_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"

namespace tidemark::cli {

inline constexpr size_t kHistoryLines = 1000;

// Returns $XDG_STATE_HOME/tidemark_history if that variable is set, else ~/.tidemark_history. Empty
// if neither variable is set.
std::string HistoryPath();

// Puts the newest lines of the file into `lines`, the oldest first, and leaves out damaged ones.
// Creates the file and its folder if they are missing. An error says why no line can be added;
// `lines` has what could be read all the same.
absl::Status OpenHistory(const std::string& path, std::vector<std::string>* lines);

// Several prompts may do this at the same time.
absl::Status AppendToHistory(const std::string& path, std::string_view line);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_HISTORY_FILE_H_
