// Computes the result of one round of comparing the nodes' states, from the hashes that this node
// has received.
#ifndef TIDEMARK_NODE_SERVER_STATE_CHECK_ROUND_OUTCOME_H_
#define TIDEMARK_NODE_SERVER_STATE_CHECK_ROUND_OUTCOME_H_

#include <cstdint>
#include <optional>
#include <span>

#include "node/raft/types.h"
#include "node/raft/voter_set.h"

namespace tidemark::server {

// The hash that a member of the configuration has sent for the round's index.
struct MemberHash {
  Member member;
  std::optional<uint64_t> hash;  // nullopt if the member has sent none yet
  // True if this member's state was found to differ earlier. Its hash is then ignored, unless it is
  // part of a majority that disagrees with this node.
  bool has_diverged = false;
};

enum class RoundOutcome {
  kNoDifference,  // no majority yet, but no counted hash differs from this node's
  kAgreed,        // a majority has the same hash as this node
  kOutvoted,      // a majority has another hash
  kUndecided,     // hashes differ, but the missing ones may still make a majority with this node
  kAgreementImpossible,  // hashes differ, and no majority can agree with this node any more
};

// `own_hash` is this node's hash, which is also among `member_hashes` if this node is a voter.
// `member_hashes` has one element for each voter in `voter_set`.
RoundOutcome ComputeRoundOutcome(uint64_t own_hash, std::span<const MemberHash> member_hashes,
                                 const raft::VoterSet& voter_set);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_STATE_CHECK_ROUND_OUTCOME_H_
