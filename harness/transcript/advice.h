// Finds out what else is wrong with a transcript that has failed, and what the user can do about
// it.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_ADVICE_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_ADVICE_H_

#include <optional>
#include <string>
#include <vector>

#include "harness/transcript/player.h"
#include "harness/transcript/replay.h"
#include "harness/transcript/script/script.h"
#include "harness/transcript/update/changes.h"
#include "harness/transcript/update/until_stable.h"

namespace tidemark::transcript {

// The findings from replaying a failed transcript past its first mismatch.
struct MismatchFollowUp {
  std::string extra_report;
  std::string advice;
  std::optional<std::vector<Warning>> warnings;  // if set, replaces the first replay's warnings
};

// Replays the script past its first mismatch, and may save plausible changes for a later review.
// Overwrites the nodes' stderr files.
MismatchFollowUp ReplayPastMismatch(const std::string& path, const ReplayOptions& options,
                                    const Script& script, const PlaybackResult& playback_result);

// Returns advice about `updated.unchangeable_line`, a line that an update cannot replace because
// other lines depend on it. Returns "" if there is no such line. Uses the line numbers of
// `old_text`.
std::string AdviceOnUnchangeableLine(const std::string& old_text, const UpdatedTranscript& updated);

// Returns advice for the user if a node exited unexpectedly, and otherwise "".
std::string AdviceOnExit(const UpdatedTranscript& updated, const std::vector<LineChange>& changes);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_ADVICE_H_
