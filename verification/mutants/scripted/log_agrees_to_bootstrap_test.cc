// The founder has lost its disk and bootstraps again. n2 still has the old cluster's history.
#include "gtest/gtest.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::mutants {

using raft::BootstrapEntry;
using raft::kN2;
using raft::NodeUnderTest;
using raft::RequestBootstrap;
using raft::Vote;

namespace {

TEST(Bootstrap, IsRefusedByANodeWithALog) {
  const Member emptied{"n1", Incarnation(99)};
  NodeUnderTest n2({Term(1), {}}, {BootstrapEntry()}, kN2);
  n2.Receive(emptied, RequestBootstrap{Term(2), {"n1", "n2", "n3"}});
  n2.Persist();
  ASSERT_NE(n2.LastSent<Vote>(), nullptr);
  EXPECT_FALSE(n2.LastSent<Vote>()->granted) << "n2 votes for a second history";
  EXPECT_EQ(n2.raft().term(), Term(1));
}

}  // namespace
}  // namespace tidemark::mutants
