// The decision table for read-your-writes reads (docs/protocol.md, ryw_read). At the node that the
// client has asked, only this function decides whether such a read may be served; ForwardedRequests
// decides about one that is forwarded. It depends on its argument only, so tests can try every
// case.
#ifndef TIDEMARK_NODE_SERVER_READS_RYW_DECISION_H_
#define TIDEMARK_NODE_SERVER_READS_RYW_DECISION_H_

#include <optional>

#include "node/raft/types.h"
#include "protocol/requests.h"

namespace tidemark::server {

struct RywSituation {
  bool refused = false;  // the read's session does not belong to the history applied here
  bool leads = false;
  Index applied;  // what this node's state machine has applied
  Index need;     // the index that the client has seen
  bool prefer_follower = false;
  bool proved = false;         // the session proves that the log's entry at `need` is committed
  bool waiting_helps = true;   // the missing entries are expected before the leader's answer
  bool wait_over = false;      // the reader has waited here as long as it may
  bool leader_known = false;   // another node leads and is known
  bool level_too_low = false;  // the cluster does not know all that the read asks for yet
  std::optional<protocol::IfBehind> if_behind;
  bool max_wait_over = false;  // the read has a `max_wait` of its own, and that has passed
  bool fresh = true;           // the node is as fresh as the read's bound demands
  bool wait_expired = false;   // the read has waited as long as it may for that
};

// The rows of the table.
enum class RywDecision {
  kRefuse,  // row 1, at any node: `refused`
  // At a follower, if the client prefers one:
  kServeAsFollower,  // row 2: it has applied `need`
  kServeProved,      // row 3: the session proves that its entry at `need` is committed
  kWaitForEntries,   // row 4: the entries are expected before a leader could answer
  kForwardBehind,    // row 5: a leader is known
  // At a follower, if the client prefers the leader:
  kForwardPreferred,  // row 6: a leader is known
  // At the leader:
  kServeAsLeader,  // row 7: it has applied `need`
  kConfirm,        // row 8: it has not, and asks a quorum whether `need` was ever committed
  // At a follower:
  kWaitForLeader,  // row 9: no leader is known
  // For reads that use what came with level 2:
  kRefuseLevel,       // before all rows
  kWaitForFreshness,  // instead of rows 2, 3 and 7, while the node is not `fresh`
  kRefuseStale,       // and has not become so in time
  kRefuseBehind,      // instead of rows 4, 5 and 9, by `if_behind`
};

// Returns the decision of the first row that applies.
RywDecision DecideRyw(const RywSituation& situation);

// Returns whether the read is answered at once with this decision.
bool AnsweredAtOnce(RywDecision decision);
// Returns how `explain` names the decision; nullopt for a refusal.
std::optional<protocol::Explanation::Decision> Explained(RywDecision decision);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_RYW_DECISION_H_
