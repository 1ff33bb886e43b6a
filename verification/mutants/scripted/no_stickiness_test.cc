// n3 is cut off from n2, which leads, but not from n1. Whenever n3 starts an election, it could
// depose n2 through n1.
#include "gtest/gtest.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::mutants {

using raft::AppendEntries;
using raft::At;
using raft::BootstrapEntry;
using raft::ElectionKind;
using raft::kN2;
using raft::kN3;
using raft::NodeUnderTest;
using raft::RequestVote;
using raft::Vote;

namespace {

class Stickiness : public testing::Test {
 protected:
  Stickiness() : n1_({Term(2), {}}, {BootstrapEntry()}) {
    n1_.Receive(kN2, AppendEntries{Term(2), At(1, 1), {}, Index(1), 1});
  }
  NodeUnderTest n1_;
};

TEST_F(Stickiness, RefusesAVote) {
  n1_.Receive(kN3, RequestVote{ElectionKind::kElection, Term(3), At(1, 1)});
  n1_.Persist();
  EXPECT_EQ(n1_.raft().term(), Term(2)) << "n3 has deposed the leader that n1 hears";
  ASSERT_NE(n1_.LastSent<Vote>(), nullptr);
  EXPECT_FALSE(n1_.LastSent<Vote>()->granted);
}

TEST_F(Stickiness, RefusesAPreVote) {
  n1_.Receive(kN3, RequestVote{ElectionKind::kPreVote, Term(3), At(1, 1)});
  n1_.Persist();
  ASSERT_NE(n1_.LastSent<Vote>(), nullptr);
  EXPECT_FALSE(n1_.LastSent<Vote>()->granted) << "n1 would vote though it hears a leader";
}

TEST_F(Stickiness, EndsWithTheLeadersSilence) {
  n1_.AdvanceTime(300);
  n1_.Receive(kN3, RequestVote{ElectionKind::kElection, Term(3), At(1, 1)});
  n1_.Persist();
  ASSERT_NE(n1_.LastSent<Vote>(), nullptr);
  EXPECT_TRUE(n1_.LastSent<Vote>()->granted);
}

}  // namespace
}  // namespace tidemark::mutants
