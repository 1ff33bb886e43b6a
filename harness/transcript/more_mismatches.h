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
std::string DescribeChange(std::string_view path, const std::vector<LineChange>& changes,
                           const std::vector<size_t>& group, bool uses_colour);

// Formats the `changes` that turn `script` into `updated.text` as mismatch reports, with the
// messages actually received. Shows at most 20 reports.
std::string DescribeChanges(std::string_view path, const Script& script,
                            const UpdatedTranscript& updated,
                            const std::vector<LineChange>& changes, bool uses_colour);

// Returns `changes` without the changes that the report of `mismatch` already shows.
std::vector<LineChange> WithoutReportedChanges(const Mismatch& mismatch,
                                               std::vector<LineChange> changes);

// Returns a sentence that lists the expected lines after index `stop_line`, which the replay did
// not reach. Returns "" if there are none.
std::string DescribeUncomparedLines(const Script& script, size_t stop_line);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_MORE_MISMATCHES_H_
