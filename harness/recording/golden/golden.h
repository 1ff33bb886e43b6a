// Makes a recorded run a transcript that passes, with as many of the recorded answers as possible.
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
  size_t reproduced = 0;             // of the recorded answers
  std::vector<std::string> remarks;  // what else differs from the recorded run; a sentence each
};

// Both have replayed what they return. Errors: those of running the nodes; Unavailable if their
// answers keep changing.

// For the virtual clock: requests overlap as they did. Keeps the best of `tries` runs.
absl::StatusOr<Golden> AsRecorded(const Schedule& schedule, const transcript::PlayOptions& options,
                                  int tries);
// For the real clock, where requests that overlap would race: each waits for the answer to the one
// before it. This many replays must pass in a row.
absl::StatusOr<Golden> OneAtATime(const Schedule& schedule, const transcript::PlayOptions& options,
                                  int confirmations);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_GOLDEN_GOLDEN_H_
