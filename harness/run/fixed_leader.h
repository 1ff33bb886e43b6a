// Detects whether the implementation has a fixed leader and never holds elections.
#ifndef TIDEMARK_HARNESS_RUN_FIXED_LEADER_H_
#define TIDEMARK_HARNESS_RUN_FIXED_LEADER_H_

#include "common/base/time.h"
#include "harness/run/outcome.h"

namespace tidemark::run {

class FixedLeader {
 public:
  explicit FixedLeader(Duration election_limit) : election_limit_(election_limit) {}

  void Add(const Outcome& outcome);
  // Returns whether the leader seems fixed: it was unreachable long enough for an election, yet no
  // cluster has shown a sign of one. A later Add can make this false again.
  bool IsEvident() const { return leader_was_away_ && !may_elect_; }

 private:
  const Duration election_limit_;
  bool leader_was_away_ = false;
  bool may_elect_ = false;
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_FIXED_LEADER_H_
