// Reads histories from files.
#ifndef TIDEMARK_HARNESS_CHECK_FORMATS_FILES_H_
#define TIDEMARK_HARNESS_CHECK_FORMATS_FILES_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "harness/check/history.h"

namespace tidemark::check {

// Reads a history in any format, which its content shows. `*has_times` becomes false if it only
// gives the order of its events. Errors: NotFound; InvalidArgument, which names the file and the
// place in it.
absl::StatusOr<History> ReadHistory(const std::string& path, bool* has_times = nullptr);

// The same if ReadTextFile has returned `text` for that file.
absl::StatusOr<History> ParseHistory(const std::string& path, std::string_view text,
                                     bool* has_times);

// Returns whether that text begins like a history, and not like a transcript.
bool IsHistory(const std::string& path, std::string_view text);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_FORMATS_FILES_H_
