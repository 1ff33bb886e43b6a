// Bipartite matching of expected lines with messages that may have arrived in any order.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_MATCH_BIPARTITE_MATCHING_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_MATCH_BIPARTITE_MATCHING_H_

#include <cstddef>
#include <functional>
#include <optional>
#include <vector>

#include "harness/transcript/match/candidates.h"

namespace tidemark::transcript {

inline constexpr size_t kNoPartner = static_cast<size_t>(-1);

using MayPairFn = std::function<bool(size_t line, size_t message)>;

// Returns a maximum matching: for each expected line, the index of its message, or kNoPartner.
std::vector<size_t> FindMaxMatching(const MatchCandidates& candidates, const MayPairFn& may_pair);

// Like FindMaxMatching, but returns nullopt unless every line gets a message.
std::optional<std::vector<size_t>> FindCompleteMatching(const MatchCandidates& candidates,
                                                        const MayPairFn& may_pair);

// Greedily pairs each unpaired line with the first unused message that `may_pair` allows.
void MatchRestGreedily(const MatchCandidates& candidates, const MayPairFn& may_pair,
                       std::vector<size_t>* partners);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_MATCH_BIPARTITE_MATCHING_H_
