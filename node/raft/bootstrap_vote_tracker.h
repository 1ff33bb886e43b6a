// Tracks which nodes a bootstrap is still waiting for. Used only for log messages, error replies
// and the node's status.
#ifndef TIDEMARK_NODE_RAFT_BOOTSTRAP_VOTE_TRACKER_H_
#define TIDEMARK_NODE_RAFT_BOOTSTRAP_VOTE_TRACKER_H_

#include <set>
#include <vector>

#include "common/base/time.h"
#include "node/raft/types.h"

namespace tidemark::raft {

class BootstrapVoteTracker {
 public:
  // Starts waiting for an answer from each of `awaited_nodes`, when a bootstrap begins or is
  // requested. Further calls change nothing.
  void StartWaiting(Time now, std::vector<NodeId> awaited_nodes);
  void RecordVote(const NodeId& node, bool granted);
  // Discards the answer of `node`, which counts as silent again.
  void ForgetVote(const NodeId& node);

  const std::set<NodeId>& silent_nodes() const { return silent_nodes_; }
  const std::set<NodeId>& refusing_nodes() const { return refusing_nodes_; }
  // Returns whether to report to the operator now: one second after StartWaiting, and then once a
  // minute.
  bool TakeDueReport(Time now);

 private:
  Time next_report_at_ = Time::Never();  // Never until StartWaiting is called
  std::set<NodeId> silent_nodes_;
  std::set<NodeId> refusing_nodes_;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_BOOTSTRAP_VOTE_TRACKER_H_
