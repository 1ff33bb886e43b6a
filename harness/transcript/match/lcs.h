// Finds a common subsequence of two sequences.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_MATCH_LCS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_MATCH_LCS_H_

#include <cstddef>
#include <functional>
#include <utility>
#include <vector>

#include "harness/transcript/match/bipartite_matching.h"

namespace tidemark::transcript {

using IndexPairs = std::vector<std::pair<size_t, size_t>>;

// Returns the positions of the longest common subsequence of two sequences with `rows` and
// `columns` elements, in order. is_equal(i, j) says whether element i of the first equals element j
// of the second; it is called once for each pair.
IndexPairs ExactLcs(size_t rows, size_t columns, const MayPairFn& is_equal);

// Like ExactLcs, but fast for long sequences, where it mainly compares the pairs from
// `find_candidates`. The result may then not be the longest.
IndexPairs ApproximateLcs(size_t rows, size_t columns, const MayPairFn& is_equal,
                          const std::function<MatchCandidates()>& find_candidates);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_MATCH_LCS_H_
