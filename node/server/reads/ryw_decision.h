// Decides whether a node serves a read, lets it wait, or redirects it to the leader. This is the
// decision table of docs/protocol.md. It depends on its argument only, so tests can try every case.
#ifndef TIDEMARK_NODE_SERVER_READS_RYW_DECISION_H_
#define TIDEMARK_NODE_SERVER_READS_RYW_DECISION_H_

#include <optional>

#include "node/server/reads/demand.h"

namespace tidemark::server {

struct RywSituation {
  bool refused = false;  // the read's session does not belong to the history applied here
  bool leads = false;
  Index applied;  // the last log entry that this node has applied
  Index need;     // the last entry that the client has seen, by its last_write_index or token
  bool prefer_follower = false;
  bool proved = false;  // the token proves that this log's entry at `need` is committed (proof.h)
  bool waiting_helps = true;  // the missing entries are expected before the leader's answer
  Waits<bool> ended;
  bool leader_known = false;
  bool reads_one_key = true;
  bool proof_too_costly = false;  // this step could not execute all entries up to `need`
  std::optional<protocol::IfBehind> if_behind;
  bool fresh = true;           // the node is as fresh as the read's max_staleness demands
  bool stale_will_do = false;  // there is an outage, and the node's age is within stale_if_error
  // Whether the cluster's level supports all features that the read uses: according to the log, and
  // according to the applied state.
  bool log_has_level = true;
  bool state_has_level = true;
  bool log_is_empty = false;
};

// The rows of the table.
enum class RywDecision {
  kRefuse,  // row 1, at any node: `refused`
  // At a follower, if the client prefers one:
  kServeAsFollower,  // row 2: it has applied `need`
  kServeProved,      // row 3: the token proves that the entry at `need` is committed
  kWaitForEntries,   // row 4: the entries are expected before a leader could answer
  kForwardBehind,    // row 5: a leader is known
  // At a follower, if the client prefers the leader:
  kForwardPreferred,  // row 6: a leader is known
  // At the leader:
  kServeAsLeader,  // row 7: it has applied `need`
  kConfirm,        // row 8: it has not, so it asks a quorum whether `need` was ever committed
  // At a follower:
  kWaitForLeader,  // row 9: no leader is known
  // For reads that use features of level 2, such as scans and staleness bounds:
  kRefuseLevel,       // the cluster's level is too low; checked after row 1
  kWaitForFreshness,  // instead of rows 2, 3 and 7, while the node is not `fresh`
  kRefuseStale,       // the node has not become `fresh` in time
  kRefuseBehind,      // instead of rows 4, 5 and 9, if `if_behind` says to fail
};

// Returns the decision of the first row that applies.
RywDecision DecideRyw(const RywSituation& s);

// Returns whether the read is answered at once with this decision.
inline bool AnsweredAtOnce(RywDecision decision) {
  switch (decision) {
    case RywDecision::kRefuse:
    case RywDecision::kServeAsFollower:
    case RywDecision::kServeProved:
    case RywDecision::kServeAsLeader:
    case RywDecision::kRefuseLevel:
    case RywDecision::kRefuseStale:
    case RywDecision::kRefuseBehind:
      return true;
    case RywDecision::kWaitForFreshness:
    case RywDecision::kConfirm:
    case RywDecision::kWaitForEntries:
    case RywDecision::kForwardBehind:
    case RywDecision::kForwardPreferred:
    case RywDecision::kWaitForLeader:
      break;
  }
  return false;
}

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_RYW_DECISION_H_
