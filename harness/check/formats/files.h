// Reads histories from files.
#ifndef TIDEMARK_HARNESS_CHECK_FORMATS_FILES_H_
#define TIDEMARK_HARNESS_CHECK_FORMATS_FILES_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "harness/check/history.h"

namespace tidemark::check {

// Reads a history, detecting the format from the content. Sets `*has_times` to false if the format
// gives only the order of events. Errors: the system's, if the file is unreadable; InvalidArgument,
// with the file name, if it is malformed or has no operations.
absl::StatusOr<History> ReadHistory(const std::string& path, bool* has_times = nullptr);

// Like ReadHistory, but parses `text`, which ReadTextFile returned for `path`.
absl::StatusOr<History> ParseHistory(const std::string& path, std::string_view text,
                                     bool* has_times);

// Returns whether `text` looks like a history of operations rather than a transcript.
bool IsHistory(const std::string& path, std::string_view text);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_FORMATS_FILES_H_
