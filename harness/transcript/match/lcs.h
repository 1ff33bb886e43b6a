// Finds a common subsequence of two sequences.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_MATCH_LCS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_MATCH_LCS_H_

#include <cstddef>
#include <functional>
#include <utility>
#include <vector>

#include "harness/transcript/match/bipartite_matching.h"

namespace tidemark::transcript {

using Pairs = std::vector<std::pair<size_t, size_t>>;

// Returns the positions of the longest common subsequence of two sequences with `rows` and
// `columns` elements, in order. same_at(i, j) says whether element i of the first equals element j
// of the second; it is called once for each pair.
Pairs LongestCommon(size_t rows, size_t columns, const MayPair& same_at);

// Like LongestCommon, but fast for long sequences, where it mainly compares the pairs from
// `find_candidates`. The result may then not be the longest.
Pairs LongCommon(size_t rows, size_t columns, const MayPair& same_at,
                 const std::function<Candidates()>& find_candidates);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_MATCH_LCS_H_
