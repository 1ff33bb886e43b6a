// Finds the lines of a transcript that check less than they seem to, as far as the text shows that.
// The others are found while the transcript is played (Played::warnings).
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_WARNINGS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_WARNINGS_H_

#include <vector>

#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

// The script's redactions must have been applied.
std::vector<Warning> FindWarnings(const Script& script);

// Returns whether the script gives the history checker a read or a cas.
bool HasCheckedRead(const Script& script);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_WARNINGS_H_
