// Turns a recorded run into a passing transcript that keeps as many recorded replies as possible.
#ifndef TIDEMARK_HARNESS_RECORDING_GOLDEN_GOLDEN_H_
#define TIDEMARK_HARNESS_RECORDING_GOLDEN_GOLDEN_H_

#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "harness/recording/golden/schedule.h"
#include "harness/transcript/player.h"

namespace tidemark::recording {

struct Golden {
  std::string text;
  size_t reproduced = 0;    // the number of recorded replies reproduced
  size_t lost_detours = 0;  // the reads that waited or were redirected, and no longer do
  std::vector<std::string> remarks = {};  // one sentence per other difference from the recording
};

// AsRecorded and OneAtATime verify their transcript by replaying it. They return any error from
// running the nodes, and Unavailable if the replies keep changing.

// Builds a transcript for the virtual clock, in which requests overlap as recorded. Keeps the best
// of at most `tries` runs.
absl::StatusOr<Golden> AsRecorded(const Schedule& schedule, const transcript::PlayOptions& options,
                                  int tries);
// Builds a transcript for the real clock. Each request waits for the previous reply, because
// overlapping requests would race. `confirmations` replays must pass in a row.
absl::StatusOr<Golden> OneAtATime(const Schedule& schedule, const transcript::PlayOptions& options,
                                  int confirmations);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_GOLDEN_GOLDEN_H_
