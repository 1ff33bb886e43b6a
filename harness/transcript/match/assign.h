// Pairs expected lines with messages that came in another order.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_MATCH_ASSIGN_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_MATCH_ASSIGN_H_

#include <cstddef>
#include <functional>
#include <optional>
#include <vector>

#include "harness/transcript/match/candidates.h"

namespace tidemark::transcript {

inline constexpr size_t kNoPartner = static_cast<size_t>(-1);

using MayPair = std::function<bool(size_t line, size_t message)>;

// Returns the message of each line, or kNoPartner. No message is used twice, and as many lines as
// possible have one.
std::vector<size_t> Assign(const Candidates& candidates, const MayPair& may_pair);

// The same if every line has a message, and otherwise nullopt.
std::optional<std::vector<size_t>> AssignAll(const Candidates& candidates, const MayPair& may_pair);

// Gives each line that has no partner the first unused message that it may have.
void AssignRest(const Candidates& candidates, const MayPair& may_pair,
                std::vector<size_t>* partners);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_MATCH_ASSIGN_H_
