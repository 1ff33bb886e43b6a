// Describes how a transcript fails, so that two failures can be compared.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_FAILURE_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_FAILURE_H_

#include <string>

#include "harness/transcript/player.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

// Returns a signature of the failure, or "" if the replay passed. Signatures are equal if the same
// fields differ with the same values, the same line times out, or the same message is unexpected.
// Line numbers, times and the nodes' msg_ids are ignored.
std::string FailureSignature(const Script& script, const PlaybackResult& playback_result);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_FAILURE_H_
