// Collects the warnings that a failed replay, an update and a review show.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_UPDATE_WARNINGS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_UPDATE_WARNINGS_H_

#include <string_view>
#include <vector>

#include "harness/transcript/script/script.h"
#include "harness/transcript/update/changes.h"
#include "harness/transcript/update/until_stable.h"

namespace tidemark::transcript {

// Returns the warnings for the `changes` from `before` to `settled.text`, with the line numbers of
// `settled.script`. If `is_offered` is false, omits warnings about the changed text.
std::vector<Warning> WarningsOfUpdate(const Script& before, const std::vector<Change>& changes,
                                      const UpdatedTranscript& settled, bool real_clock,
                                      bool is_offered = true);

// Returns whether an update with these warnings is refused without --accept-weaker.
bool NeedsAcceptWeaker(const std::vector<Warning>& warnings);

// The advice for changes with a warning that the node is wrong.
inline constexpr std::string_view kFixTheNode =
    "A wrong reply or a crash is never recorded. Fix the node, or check your edit. If you mean it, "
    "write the line yourself.\n";

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_UPDATE_WARNINGS_H_
