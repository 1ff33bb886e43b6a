// Chooses which transcripts to replay.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_SELECT_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_SELECT_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace tidemark::transcript {

// One of several equal parts of the work, counted from 1.
struct Shard {
  size_t number = 1;
  size_t count = 1;
};

struct TranscriptFilter {
  // Filters; an empty list allows all transcripts. The path must contain one of `path_substrings`.
  // A note in the transcript must contain one of `note_substrings`. Only the search in notes
  // ignores case.
  std::vector<std::string> path_substrings;
  std::vector<std::string> note_substrings;
  Shard shard;
};

// Parses a shard such as "2/5" (the second of five). Errors: InvalidArgument.
absl::StatusOr<Shard> ParseShard(std::string_view text);

// Returns the selected files in their original order. The result may be empty if there are more
// shards than files. Returns NotFound if a name or note filter matches no file, which suggests a
// typo.
absl::StatusOr<std::vector<std::string>> SelectTranscripts(const std::vector<std::string>& files,
                                                           const TranscriptFilter& selection);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_SELECT_H_
