// Detects whether the implementation has a fixed leader and never holds elections.
#ifndef TIDEMARK_HARNESS_RUN_FIXED_LEADER_H_
#define TIDEMARK_HARNESS_RUN_FIXED_LEADER_H_

#include "common/base/time.h"
#include "harness/run/outcome.h"

namespace tidemark::run {

class FixedLeaderDetector {
 public:
  explicit FixedLeaderDetector(Duration election_timeout) : election_timeout_(election_timeout) {}

  void AddOutcome(const ClusterOutcome& outcome);
  // Returns whether the leader seems fixed: it was unreachable long enough for an election, yet no
  // cluster has shown a sign of one. A later AddOutcome can make this false again.
  bool SeemsFixed() const { return leader_was_unreachable_ && !saw_election_sign_; }

 private:
  const Duration election_timeout_;
  bool leader_was_unreachable_ = false;
  bool saw_election_sign_ = false;
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_FIXED_LEADER_H_
