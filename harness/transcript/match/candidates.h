// Narrows down which messages an expected line may match, so that long lists need not compare each
// line with each message.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_MATCH_CANDIDATES_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_MATCH_CANDIDATES_H_

#include <cstddef>
#include <span>
#include <vector>

#include "common/json/json.h"

namespace tidemark::transcript {

// For each expected line, a superset of the messages that match it. Lines may share a list.
struct MatchCandidates {
  size_t message_count = 0;
  std::vector<std::vector<size_t>> lists;  // message indexes, ascending
  std::vector<size_t> list_by_line;        // each line's index into `lists`
};

// Lists the `actual` values that may match each `expected` value. It picks the expected value's
// scalar that occurs in the fewest actual values, and lists those values. Scalars are compared with
// their key paths. Patterns such as "<any>" are ignored.
MatchCandidates FindCandidates(std::span<const json::Json> expected,
                               std::span<const json::Json> actual);

// Like FindCandidates, but compares only src, dest and in_reply_to, as a prefilter for
// HasSameEnvelope.
MatchCandidates FindEnvelopeCandidates(std::span<const json::Json> expected,
                                       std::span<const json::Json> actual);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_MATCH_CANDIDATES_H_
