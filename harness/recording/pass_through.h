// Runs a program transparently while recording its stdin and stdout.
#ifndef TIDEMARK_HARNESS_RECORDING_PASS_THROUGH_H_
#define TIDEMARK_HARNESS_RECORDING_PASS_THROUGH_H_

#include <string>
#include <vector>

#include "absl/status/status.h"

namespace tidemark::recording {

// Execs `command`, so the program keeps this process's pid, parent, stderr, signals and exit
// status. A detached helper process copies and records stdin and stdout. The helper exits just
// after the program, so the file is complete only once stdout is closed. line_recorder.h describes
// `path`. Returns only on an error.
absl::Status ExecWithRecording(const std::vector<std::string>& command, const std::string& path);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_PASS_THROUGH_H_
