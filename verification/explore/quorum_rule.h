// Who decides in a cluster, as a configuration says. The rules of an exploration count with this,
// and not with the core's own class, which they check.
#ifndef TIDEMARK_VERIFICATION_EXPLORE_QUORUM_RULE_H_
#define TIDEMARK_VERIFICATION_EXPLORE_QUORUM_RULE_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "node/raft/types.h"
#include "verification/explore/options.h"

namespace tidemark::explore {

// The incarnation of each node that has a vote, by the node's number; zero: it has none.
using Voters = std::array<Incarnation, kMaxNodes>;

struct QuorumRule {
  size_t index = 0;  // of the configuration
  uint64_t fingerprint = 0;
  Voters voters = {};
  std::optional<Voters> former_voters;  // while the voters are being changed
};

QuorumRule MakeQuorumRule(Index index, const raft::Configuration& configuration);

using VoterPredicate = absl::FunctionRef<bool(size_t node, Incarnation incarnation)>;

// Whether those that count are more than half of the voters, and also of the former ones if there
// are any.
bool IsMajority(const QuorumRule& quorum_rule, VoterPredicate predicate);
// Returns, for example, "2 of 4 voters and 1 of 3 former ones".
std::string FormatVoterCount(const QuorumRule& quorum_rule, VoterPredicate predicate);

}  // namespace tidemark::explore

#endif  // TIDEMARK_VERIFICATION_EXPLORE_QUORUM_RULE_H_
