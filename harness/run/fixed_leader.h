// Finds out whether the nodes have a leader that nobody ever tries to replace.
#ifndef TIDEMARK_HARNESS_RUN_FIXED_LEADER_H_
#define TIDEMARK_HARNESS_RUN_FIXED_LEADER_H_

#include "common/base/time.h"
#include "harness/run/outcome.h"

namespace tidemark::run {

class FixedLeader {
 public:
  explicit FixedLeader(Duration election_limit) : election_limit_(election_limit) {}

  void Add(const Outcome& outcome);
  // Returns whether a leader was away for as long as an election may take, and no cluster has shown
  // a sign of one. A later outcome can make this false again.
  bool IsEvident() const { return leader_was_away_ && !may_elect_; }

 private:
  const Duration election_limit_;
  bool leader_was_away_ = false;
  bool may_elect_ = false;
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_FIXED_LEADER_H_
