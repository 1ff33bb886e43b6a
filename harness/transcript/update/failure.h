// Describes how a transcript fails, so that two failures can be compared.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_FAILURE_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_FAILURE_H_

#include <string>

#include "harness/transcript/player.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

// Returns a text that is equal for two replays that fail in the same way: the same fields differ
// and have the same values, the same line waits in vain, or the same message is unexpected. Line
// numbers, times and the nodes' own msg_ids do not matter. Empty if the replay did not fail.
std::string FailureOf(const Script& script, const Played& played);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_FAILURE_H_
