// Reports what else is wrong with a transcript beside its first mismatch.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_MORE_MISMATCHES_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_MORE_MISMATCHES_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "harness/transcript/player.h"
#include "harness/transcript/script/script.h"
#include "harness/transcript/update/changes.h"
#include "harness/transcript/update/settle.h"

namespace tidemark::transcript {

// Describes one of GroupChanges(changes) as a mismatch: a headline and the lines, each with its
// newline. `path` is the transcript's. A new line with patterns is not labelled "actual".
std::string DescribeChange(std::string_view path, const std::vector<Change>& changes,
                           const std::vector<size_t>& group, bool colour);

// Describes the first of these changes from `script` to `settled`, with the messages as they came.
std::string DescribeChanges(std::string_view path, const Script& script, const Settled& settled,
                            const std::vector<Change>& changes, bool colour);

// Returns those changes that the report of this mismatch does not show.
std::vector<Change> OtherThan(const Mismatch& mismatch, std::vector<Change> changes);

// Names the expected lines that were not compared because the replay ended at the line with this
// index; empty if there are none.
std::string NotCompared(const Script& script, size_t stopped_at);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_MORE_MISMATCHES_H_
