// Finds the changes with which an update would let a broken node pass.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_WEAKENING_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_WEAKENING_H_

#include <set>
#include <vector>

#include "harness/transcript/script/script.h"
#include "harness/transcript/update/settle.h"

namespace tidemark::transcript {

// Returns the lines of the writes whose client later reads their key with an older index.
std::set<size_t> WritesAheadOfReads(const Played& played);

// Warns of each request whose expected line changes, if the new line records a stale read or
// demands less than the old line, and of each read that has lost the index of its write. The
// line numbers are those of `settled.script`.
std::vector<Warning> WeakenedReplies(const Script& before, const Settled& settled);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_WEAKENING_H_
