// Finds transcript updates that weaken the test, so that a broken node could pass.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_WEAKENING_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_WEAKENING_H_

#include <set>
#include <vector>

#include "harness/transcript/script/script.h"
#include "harness/transcript/update/until_stable.h"

namespace tidemark::transcript {

// Returns the script line index of each write whose client later reads the same key with an index
// below the write's commit_index. A read of another client counts too, if that read sends the index
// of an earlier write of the same writer, and misses the writer's last value.
std::set<size_t> FindWritesAheadOfReads(const PlaybackResult& playback_result);

// Returns whether a reply that both versions expect has another `value` in `after`.
bool ChangesReadValue(const Script& before, const Script& after);

// Warns if an expected reply has a wrong result, if a read no longer sends the index of its
// client's write, or if a line demands less than before (weaker_lines.h). Uses the line numbers of
// `updated.script`.
std::vector<Warning> WarnOfWeakenedReplies(const Script& before, const UpdatedTranscript& updated);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_WEAKENING_H_
