// Reduces a failing transcript to a small one that fails in the same way.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_SHRINK_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_SHRINK_H_

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"
#include "harness/transcript/player.h"

namespace tidemark::transcript {

struct Shrunk {
  std::string text;
  size_t lines_before = 0;
  size_t lines = 0;
  int replays = 0;
};

// Removes lines and nodes as long as the transcript fails as before (FailureOf). Answers that are
// of no interest to the failure keep only what says which request they answer. Errors:
// FailedPrecondition if the transcript passes, InvalidArgument if it cannot be read.
absl::StatusOr<Shrunk> Shrink(const std::string& text, const PlayOptions& options);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_SHRINK_H_
