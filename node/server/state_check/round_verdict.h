// The result of one comparison of states at one node, as a function of the hashes that it knows.
#ifndef TIDEMARK_NODE_SERVER_STATE_CHECK_ROUND_VERDICT_H_
#define TIDEMARK_NODE_SERVER_STATE_CHECK_ROUND_VERDICT_H_

#include <cstdint>
#include <optional>

#include "absl/types/span.h"
#include "node/raft/types.h"
#include "node/raft/voter_set.h"

namespace tidemark::server {

// The hash that a member of the configuration has sent for the round's index.
struct MemberHash {
  Member member;
  std::optional<uint64_t> hash;  // nullopt if it has sent none yet
  // A majority has found earlier that its state differs, so its hash does not count.
  bool odd = false;
};

enum class RoundVerdict {
  kNoDifference,  // no hash that counts differs from this node's
  kAgreed,        // a majority has the same hash as this node
  kOutvoted,      // a majority has another hash
  kOpen,          // hashes differ, but the missing ones may still make a majority with this node
  kHopeless,      // hashes differ, and no majority can agree with this node any more
};

// `own` is this node's hash, which is also among `words` if this node is a member. `words` has one
// element for each member of the configuration, whose voters are `voter_set`.
RoundVerdict VerdictOfRound(uint64_t own, absl::Span<const MemberHash> words,
                            const raft::VoterSet& voter_set);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_STATE_CHECK_ROUND_VERDICT_H_
