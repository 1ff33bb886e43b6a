// Runs a program as if it had been started directly, and writes down what goes through its stdin
// and stdout.
#ifndef TIDEMARK_HARNESS_RECORDING_PASS_THROUGH_H_
#define TIDEMARK_HARNESS_RECORDING_PASS_THROUGH_H_

#include <string>
#include <vector>

#include "absl/status/status.h"

namespace tidemark::recording {

// This process becomes the program: its pid, its parent, its stderr, signals and the exit status
// are those of the program. A second process, which is no child of it, copies stdin and stdout.
// It ends a moment after the program, so the file is complete only when stdout has ended. `path` is
// described in line_file.h. Returns only if that is impossible.
absl::Status BecomeRecorded(const std::vector<std::string>& command, const std::string& path);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_PASS_THROUGH_H_
