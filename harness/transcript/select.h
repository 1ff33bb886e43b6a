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

struct Selection {
  // Filters; an empty list allows all transcripts. The path must contain one of `names`. A note in
  // the transcript must contain one of `notes`. Only the search in notes ignores case.
  std::vector<std::string> names;
  std::vector<std::string> notes;
  Shard shard;
};

// Parses a shard such as "2/5" (the second of five). Errors: InvalidArgument.
absl::StatusOr<Shard> ParseShard(std::string_view text);

// Returns the selected files in their original order. The result may be empty if there are more
// shards than files. Returns NotFound if a name or note filter matches no file, which suggests a
// typo.
absl::StatusOr<std::vector<std::string>> Select(const std::vector<std::string>& files,
                                                const Selection& selection);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_SELECT_H_
