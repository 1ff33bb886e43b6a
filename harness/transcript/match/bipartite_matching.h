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

using MayPair = std::function<bool(size_t line, size_t message)>;

// Returns a maximum matching: for each expected line, the index of its message, or kNoPartner.
std::vector<size_t> Assign(const Candidates& candidates, const MayPair& may_pair);

// Like Assign, but returns nullopt unless every line gets a message.
std::optional<std::vector<size_t>> AssignAll(const Candidates& candidates, const MayPair& may_pair);

// Greedily pairs each unpaired line with the first unused message that `may_pair` allows.
void AssignRest(const Candidates& candidates, const MayPair& may_pair,
                std::vector<size_t>* partners);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_MATCH_BIPARTITE_MATCHING_H_
