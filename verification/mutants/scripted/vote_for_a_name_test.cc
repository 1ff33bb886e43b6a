// The founder n1 asks n2 for its vote in term 1. While the vote is on its way, n1 loses its disk,
// comes back as another incarnation and asks again in term 1. With a second vote of n2 there could
// be two founders in term 1, each with a history of its own.
#include "gtest/gtest.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::mutants {

using raft::HardState;
using raft::kN1;
using raft::kN2;
using raft::NodeUnderTest;
using raft::RequestBootstrap;
using raft::Vote;

namespace {

TEST(Vote, IsForANameTogetherWithItsMemory) {
  const Member emptied{"n1", Incarnation(99)};
  NodeUnderTest n2(HardState{}, {}, kN2);
  n2.Receive(kN1, RequestBootstrap{Term(1), {"n1", "n2", "n3"}});
  n2.Persist();
  ASSERT_NE(n2.LastSent<Vote>(), nullptr);
  ASSERT_TRUE(n2.LastSent<Vote>()->granted);

  n2.Receive(emptied, RequestBootstrap{Term(1), {"n1", "n2", "n3"}});
  n2.Persist();
  EXPECT_FALSE(n2.LastSent<Vote>()->granted) << "n2 has voted for two founders in term 1";
}

}  // namespace
}  // namespace tidemark::mutants
