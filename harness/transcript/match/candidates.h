// Narrows down which messages an expected line may match, so that long lists need not compare each
// line with each message.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_MATCH_CANDIDATES_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_MATCH_CANDIDATES_H_

#include <cstddef>
#include <span>
#include <vector>

#include "common/json/json.h"

namespace tidemark::transcript {

// For each line, a list that has at least the messages that match it. Lines may share a list.
struct Candidates {
  size_t messages = 0;                     // how many there are
  std::vector<std::vector<size_t>> lists;  // each in ascending order
  std::vector<size_t> list_of;             // by line
};

// The list of an expected value has the actual values that contain its rarest number, string or
// other scalar under the same keys. Patterns narrow nothing down.
Candidates FindCandidates(std::span<const json::Json> expected, std::span<const json::Json> actual);

// The same for pairs of which SameExchange (match.h) may be true.
Candidates FindExchangeCandidates(std::span<const json::Json> expected,
                                  std::span<const json::Json> actual);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_MATCH_CANDIDATES_H_
