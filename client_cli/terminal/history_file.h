// The prompt's history file. It has libedit's format, but the client does not use libedit's file
// functions, which garble some characters (such as the ideographic space) and hide most errors.
#ifndef TIDEMARK_CLIENT_CLI_TERMINAL_HISTORY_FILE_H_
#define TIDEMARK_CLIENT_CLI_TERMINAL_HISTORY_FILE_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"

namespace tidemark::cli {

inline constexpr size_t kMaxHistoryLines = 1000;

// Returns $XDG_STATE_HOME/tidemark_history if that variable is set, else ~/.tidemark_history. Empty
// if neither variable is set.
std::string HistoryPath();

// Loads the newest lines into `lines`, oldest first, skipping damaged ones. Creates the file and
// its folder if needed. An error means that lines cannot be appended, but `lines` may still be
// filled.
absl::Status OpenHistory(const std::string& path, std::vector<std::string>* lines);

// Appends a line. Several clients may do this concurrently.
absl::Status AppendToHistory(const std::string& path, std::string_view line);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_HISTORY_FILE_H_
