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
#include "harness/transcript/update/until_stable.h"

namespace tidemark::transcript {

// Formats one `group` of `changes` (see GroupChanges) like a mismatch report: a headline, then the
// old and new lines. `path` is the transcript's path.
std::string DescribeChange(std::string_view path, const std::vector<Change>& changes,
                           const std::vector<size_t>& group, bool colour);

// Formats the `changes` that turn `script` into `settled.text` as mismatch reports, with the
// messages actually received. Shows at most 20 reports.
std::string DescribeChanges(std::string_view path, const Script& script,
                            const UpdatedTranscript& settled, const std::vector<Change>& changes,
                            bool colour);

// Returns `changes` without the changes that the report of `mismatch` already shows.
std::vector<Change> OtherThan(const Mismatch& mismatch, std::vector<Change> changes);

// Returns a sentence that lists the expected lines after index `stopped_at`, which the replay did
// not reach. Returns "" if there are none.
std::string NotCompared(const Script& script, size_t stopped_at);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_MORE_MISMATCHES_H_
