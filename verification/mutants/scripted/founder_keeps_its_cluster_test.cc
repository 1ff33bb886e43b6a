// n1 bootstraps and leads, and its only entry is lost on the way to n2; only a heartbeat with the
// new cluster's id arrives. n1 crashes before the entry is on any disk, and bootstraps again. n2
// has nothing of the first cluster, and must not refuse the second one because of the first one's
// id.
#include "gtest/gtest.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::mutants {

using raft::AppendEntries;
using raft::At;
using raft::BootstrapEntry;
using raft::HardState;
using raft::kCluster;
using raft::kN1;
using raft::kN2;
using raft::NodeUnderTest;
using raft::RequestBootstrap;
using raft::Vote;

namespace {

TEST(Bootstrap, GivesUpTheNameOfAClusterThatNeverWas) {
  NodeUnderTest n2(HardState{}, {}, kN2);
  n2.Receive(kN1, AppendEntries{Term(1), At(1, 1), {}, Index(0), 1});
  ASSERT_EQ(n2.raft().cluster(), kCluster);
  n2.Receive(kN1, RequestBootstrap{Term(2), {"n1", "n2", "n3"}});
  n2.Persist();
  ASSERT_NE(n2.LastSent<Vote>(), nullptr);
  EXPECT_TRUE(n2.LastSent<Vote>()->granted);
  EXPECT_TRUE(n2.raft().needs_bootstrap())
      << "n2 will refuse what the founder sends in the next name";
}

}  // namespace
}  // namespace tidemark::mutants
