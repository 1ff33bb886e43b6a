// Collects the warnings that a failed replay, an update and a review show.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_UPDATE_WARNINGS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_UPDATE_WARNINGS_H_

#include <vector>

#include "harness/transcript/script/script.h"
#include "harness/transcript/update/changes.h"
#include "harness/transcript/update/settle.h"

namespace tidemark::transcript {

// Returns the warnings for the `changes` from `before` to `settled.text`, with the line numbers of
// `settled.script`. If `is_offered` is false, omits warnings about the changed text.
std::vector<Warning> WarningsOfUpdate(const Script& before, const std::vector<Change>& changes,
                                      const UpdatedTranscript& settled, bool real_clock,
                                      bool is_offered = true);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_UPDATE_WARNINGS_H_
