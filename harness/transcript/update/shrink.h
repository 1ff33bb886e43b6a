// Reduces a failing transcript to a small one that fails in the same way.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_SHRINK_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_SHRINK_H_

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"
#include "harness/transcript/player.h"

namespace tidemark::transcript {

struct ShrinkResult {
  std::string text;
  size_t lines_before = 0;
  size_t lines_after = 0;
  int replay_count = 0;
};

// Removes lines and nodes while the transcript still fails in the same way (FailureSignature).
// Replies that are irrelevant to the failure are reduced to their in_reply_to and $captures.
// Errors: FailedPrecondition if the transcript passes, InvalidArgument if it cannot be parsed,
// Unavailable if the nodes do not start.
absl::StatusOr<ShrinkResult> Shrink(const std::string& text, const PlayOptions& options);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_SHRINK_H_
