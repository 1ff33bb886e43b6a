// For transcripts in real time, where no two runs are quite the same: writes down only what they
// have in common.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_VARYING_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_VARYING_H_

#include <string>

#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

// Both functions take two versions of a transcript that differ only in their expected lines.

// Returns `after` with {"any_order": true} above new expected lines that follow each other directly
// where `before` has none: they belong to requests that were under way at the same time.
std::string LeaveOrderOpen(const Script& before, const Script& after);

// Each version expects what came in a run of its own. Returns `after` with "<any>" in the place of
// each value that differed, and {"any_order": true} above messages that came in another order. What
// has no counterpart stays as it is: an answer of another type belongs to another course of events.
std::string InCommon(const Script& before, const Script& after);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_VARYING_H_
