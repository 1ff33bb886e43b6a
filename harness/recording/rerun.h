// Lets this program's node do again what a recorded one has done, and compares what it does.
//
// Only the server is run: consensus, requests and the state machine, which decide everything. Time,
// messages, chance and what the disk reported come from the recording (node/recorder).
#ifndef TIDEMARK_HARNESS_RECORDING_RERUN_H_
#define TIDEMARK_HARNESS_RECORDING_RERUN_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "node/storage/files/file_system.h"

namespace tidemark::recording {

struct RerunResult {
  uint64_t starts = 0;  // of the node
  uint64_t steps = 0;
  uint64_t requests = 0;  // of clients
  uint64_t messages = 0;  // of other nodes
  // Parts of the recording from which nothing can be run again, and why; a sentence each.
  std::string notes;
  // The first step that has another output than the recorded one: its file, number and time, its
  // inputs, and the expected and the actual output. Empty if there is none.
  std::string difference;
};

// The process ends with this status if an assertion of the node fails, after it has said in which
// step and what the node was given.
inline constexpr int kStopped = 1;

// Runs the recording `path`, which is the name of its files without their number, or a single file
// with it. Errors: InvalidArgument if it is a directory; those of ReadRecordedFile; DataLoss if a
// part cannot be read; FailedPrecondition if the recording contains no start of the node.
absl::StatusOr<RerunResult> Rerun(storage::FileSystem* files, const std::string& path, bool colour);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_RERUN_H_
