// Statically finds transcript lines that check less than they seem to. PlaybackResult::warnings has
// the cases found during a replay.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_WARNINGS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_WARNINGS_H_

#include <vector>

#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

// Returns warnings about lines that check less than they seem to.
// REQUIRES: the script's redactions have been applied.
std::vector<Warning> FindWarnings(const Script& script);

// Returns whether the script gives the history checker a read or a cas.
bool HasCheckedRead(const Script& script);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_WARNINGS_H_
