// Tracks which nodes a bootstrap is still waiting for. Used only for log messages, error replies
// and the node's status.
#ifndef TIDEMARK_NODE_RAFT_BOOTSTRAP_VOTE_TRACKER_H_
#define TIDEMARK_NODE_RAFT_BOOTSTRAP_VOTE_TRACKER_H_

#include <set>
#include <vector>

#include "common/base/time.h"
#include "node/raft/types.h"

namespace tidemark::raft {

class BootstrapAnswers {
 public:
  // Starts waiting for an answer from each of `others`, when a bootstrap begins or is requested.
  // Further calls change nothing.
  void Begin(Time now, std::vector<NodeId> others);
  void Answered(const NodeId& node, bool agrees);
  // Discards the answer of `node`, which counts as silent again.
  void Forget(const NodeId& node);

  // The nodes that have not answered, and those that have refused.
  const std::set<NodeId>& silent() const { return silent_; }
  const std::set<NodeId>& refusing() const { return refusing_; }
  // Returns whether to report to the operator now: one second after Begin, and then once a minute.
  bool ReportIsDue(Time now);

 private:
  Time next_report_ = Time::Never();  // Never until Begin is called
  std::set<NodeId> silent_;
  std::set<NodeId> refusing_;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_BOOTSTRAP_VOTE_TRACKER_H_
