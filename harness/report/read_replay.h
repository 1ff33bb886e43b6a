// Replays a transcript on real nodes and records the run, including the messages between nodes and
// all timestamps.
#ifndef TIDEMARK_HARNESS_REPORT_READ_REPLAY_H_
#define TIDEMARK_HARNESS_REPORT_READ_REPLAY_H_

#include <cstddef>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "harness/report/run.h"
#include "harness/transcript/player.h"

namespace tidemark::report {

// Begins the first note of the transcript that a failed run leaves.
inline constexpr std::string_view kFailureNotePrefix = "What went wrong in one replay: ";

// Returns the calls with a wrong reply. A trial's own violations may lack some, because it stops
// checking at the first. If replies contradict each other, blames `first_wrong_call`.
std::vector<size_t> FindWrongCalls(const workload::TrialResult& result, size_t first_wrong_call);

// Replays `transcript` and returns the run, with the transcript's title. Overrides `options.dir`
// and `options.recording`. If the replay has a mismatch, `*mismatch` gets its time (that of the
// wrong message, if any) and the operations involved. Errors: those of ParseScript and
// CheckNotMergedRun, and system errors.
absl::StatusOr<Run> ReadReplay(std::string_view transcript, transcript::PlayOptions options,
                               Problem* mismatch = nullptr);

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_READ_REPLAY_H_
