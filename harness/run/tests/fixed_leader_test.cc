#include "harness/run/fixed_leader.h"

#include <vector>

#include "gtest/gtest.h"
#include "harness/run/tests/outcomes.h"

namespace tidemark::run {
namespace {

bool ShowFixedLeader(const std::vector<ClusterOutcome>& outcomes) {
  FixedLeaderDetector fixed(Duration::Millis(150));
  for (const ClusterOutcome& outcome : outcomes) fixed.AddOutcome(outcome);
  return fixed.SeemsFixed();
}

ClusterOutcome LeaderPaused(int64_t from_ms = 50) {
  return WithFault(ReadsAtFollower("", 2), cluster::Pause{"n1"}, from_ms);
}

TEST(FixedLeader, TheLeaderMustBeAwayForAsLongAsAnElectionMayTake) {
  EXPECT_TRUE(ShowFixedLeader({LeaderPaused()}));
  EXPECT_FALSE(ShowFixedLeader({LeaderPaused(51)}));
  EXPECT_FALSE(ShowFixedLeader({WithFault(LeaderPaused(), cluster::Resume{"n1"}, 199)}));
  EXPECT_FALSE(ShowFixedLeader({WithFault(ReadsAtFollower(""), cluster::Kill{"n3"}, 0)}));
  EXPECT_FALSE(ShowFixedLeader({WithFault(ReadsAtFollower(""), cluster::Drop{"n1", "n3"}, 0)}));
}

TEST(FixedLeader, ASignOfAnElectionInAnyClusterCounts) {
  ClusterOutcome new_leader = LeaderPaused(), write_without_leader = LeaderPaused();
  new_leader.trial_result.calls[1].leader = "n3";
  write_without_leader.trial_result.calls[1].function = check::Function::kWrite;
  for (const ClusterOutcome& sign :
       {new_leader, write_without_leader, WithMessage(LeaderPaused(), {"n2", "n3"}),
        WithMessage(LeaderPaused(), {"n2", "lin-kv"})}) {
    EXPECT_FALSE(ShowFixedLeader({sign, LeaderPaused()}));
    EXPECT_FALSE(ShowFixedLeader({LeaderPaused(), sign}));
  }
}

TEST(FixedLeader, AFollowerMayTalkToTheLeaderToClientsAndToItself) {
  for (const char* other : {"n1", "n2", "c1"}) {
    EXPECT_TRUE(ShowFixedLeader({WithMessage(LeaderPaused(), {"n2", other})})) << other;
    EXPECT_TRUE(ShowFixedLeader({WithMessage(LeaderPaused(), {other, "n2"})})) << other;
  }
}

TEST(FixedLeader, TwoNodesOrAnIncompleteTraceProveNothing) {
  ClusterOutcome two = LeaderPaused();
  two.trial_result.node_names.pop_back();
  EXPECT_FALSE(ShowFixedLeader({two}));
  EXPECT_FALSE(ShowFixedLeader({WithMessage(LeaderPaused(), {"n2", "n1"}, kTraceOverflowCount)}));
}

TEST(FixedLeader, AClusterWhoseLeaderIsUnknownIsIgnored) {
  EXPECT_TRUE(ShowFixedLeader({LeaderPaused(), WithMessage(ReadsAtFollower("", 0), {"n1", "n2"})}));
}

}  // namespace
}  // namespace tidemark::run
