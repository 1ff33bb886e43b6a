// Which nodes a bootstrap still lacks. Only the operator is interested: nothing depends on it.
#ifndef TIDEMARK_NODE_RAFT_BOOTSTRAP_ANSWERS_H_
#define TIDEMARK_NODE_RAFT_BOOTSTRAP_ANSWERS_H_

#include <set>
#include <vector>

#include "common/base/time.h"
#include "node/raft/types.h"

namespace tidemark::raft {

class BootstrapAnswers {
 public:
  // A bootstrap has begun or was requested. It needs an answer from each of `others`. Further calls
  // change nothing.
  void Begin(Time now, std::vector<NodeId> others);
  void Answered(const NodeId& node, bool agrees);
  // What `node` has answered does not count any more.
  void Forget(const NodeId& node);

  // The nodes that have not answered, and those that have refused.
  const std::set<NodeId>& silent() const { return silent_; }
  const std::set<NodeId>& refusing() const { return refusing_; }
  // Returns whether the operator should be told now: one second after the beginning, and then once
  // a minute.
  bool ReportIsDue(Time now);

 private:
  Time next_report_ = Time::Never();  // Never: not begun
  std::set<NodeId> silent_;
  std::set<NodeId> refusing_;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_BOOTSTRAP_ANSWERS_H_
