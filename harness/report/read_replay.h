// Plays a transcript with real nodes and reads what happens, which includes the messages between
// them and all times.
#ifndef TIDEMARK_HARNESS_REPORT_READ_REPLAY_H_
#define TIDEMARK_HARNESS_REPORT_READ_REPLAY_H_

#include <string_view>

#include "absl/status/statusor.h"
#include "harness/report/run.h"
#include "harness/transcript/player.h"

namespace tidemark::report {

// The run has the transcript's title. `options` needs neither a directory nor a recording. Errors:
// those of ParseScript, and what the system reports. If the play has a mismatch, `*mismatch` gets
// its time, which is that of the wrong message if one came, and the operations that it concerns.
absl::StatusOr<Run> ReadReplay(std::string_view transcript, transcript::PlayOptions options,
                               Problem* mismatch = nullptr);

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_READ_REPLAY_H_
