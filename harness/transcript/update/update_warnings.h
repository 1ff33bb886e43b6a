// Collects the warnings that a failed replay, an update and a review show.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_UPDATE_WARNINGS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_UPDATE_WARNINGS_H_

#include <string_view>
#include <vector>

#include "harness/transcript/script/script.h"
#include "harness/transcript/update/changes.h"
#include "harness/transcript/update/until_stable.h"

namespace tidemark::transcript {

// Returns the warnings for the `changes` from `before` to `updated.text`, with the line numbers of
// `updated.script`. If `include_text_warnings` is false, omits warnings about the changed text.
std::vector<Warning> CollectUpdateWarnings(const Script& before,
                                           const std::vector<LineChange>& changes,
                                           const UpdatedTranscript& updated, bool uses_real_clock,
                                           bool include_text_warnings = true);

// Returns whether an update with these warnings is refused without --accept-weaker.
bool NeedsAcceptWeaker(const std::vector<Warning>& warnings);

// The advice for changes with a warning that the node is wrong.
inline constexpr std::string_view kFixTheNodeAdvice =
    "A wrong reply or a crash is never recorded. Fix the node, or check your edit. If you mean it, "
    "write the line yourself.\n";

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_UPDATE_WARNINGS_H_
