// Re-executes a recording with this program's server code, and compares the outputs.
//
// Only the server runs: consensus, request handling and the state machine. Time, messages,
// randomness and disk completions come from the recording (node/recorder).
#ifndef TIDEMARK_HARNESS_RECORDING_RERUN_H_
#define TIDEMARK_HARNESS_RECORDING_RERUN_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "node/storage/files/file_system.h"

namespace tidemark::recording {

struct RerunResult {
  uint64_t start_count = 0;  // how often the node was started
  uint64_t step_count = 0;
  uint64_t request_count = 0;  // client requests replayed
  uint64_t message_count = 0;  // peer messages replayed
  // One sentence for each part of the recording that could not be replayed, with the reason.
  std::string notes;
  // Describes the first step whose output differs from the recording: its file, number, time,
  // inputs, and both outputs. Names the release to use, if another one made the recording. Empty if
  // no step differs.
  std::string difference;
};

// The exit status if an assertion fails in the replayed node. The step and its inputs are printed
// first.
inline constexpr int kExitAssertionFailed = 1;

// Replays the recording `path`: its files' name without the numeric suffix, or a single file. Skips
// damaged files. Errors: InvalidArgument for a directory; those of ReadRecordedFile; DataLoss if a
// part is unreadable; FailedPrecondition if the node's start is not in the recording.
absl::StatusOr<RerunResult> Rerun(storage::FileSystem* file_system, const std::string& path,
                                  bool colour);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_RERUN_H_
