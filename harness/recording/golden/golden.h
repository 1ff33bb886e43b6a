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

struct GoldenTranscript {
  std::string text;
  size_t reproduced_count = 0;   // the number of recorded replies reproduced
  size_t lost_detour_count = 0;  // the reads that waited or were redirected, and no longer do
  std::vector<std::string> remarks = {};  // one sentence per other difference from the recording
};

// MakeConcurrentGolden and MakeSequentialGolden verify their transcript by replaying it. They
// return any error from running the nodes, and Unavailable if the replies keep changing.

// Builds a transcript for the virtual clock, in which requests overlap as recorded. Keeps the best
// of at most `max_tries` runs.
absl::StatusOr<GoldenTranscript> MakeConcurrentGolden(const Schedule& schedule,
                                                      const transcript::PlayOptions& options,
                                                      int max_tries);
// Builds a transcript for the real clock. Each request waits for the previous reply, because
// overlapping requests would race. `required_passes` replays must pass in a row.
absl::StatusOr<GoldenTranscript> MakeSequentialGolden(const Schedule& schedule,
                                                      const transcript::PlayOptions& options,
                                                      int required_passes);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_GOLDEN_GOLDEN_H_
