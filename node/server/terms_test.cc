// A node that has lost its data gives up a term in which no other node follows it
// (docs/internals/consensus.md, terms).
#include <cstdint>
#include <variant>

#include "gtest/gtest.h"
#include "node/server/testing/cluster.h"

namespace tidemark::server::testing {

using protocol::ReplyBody;
using protocol::WriteOk;
using protocol::WriteRequest;

namespace {

bool Written(const ReplyBody& body) { return std::holds_alternative<WriteOk>(body); }

class EmptiedFounder : public ::testing::Test {
 protected:
  EmptiedFounder() : cluster_({}) {
    EXPECT_TRUE(Written(cluster_.Write("n1", "x", "0")));
    cluster_.AdvanceTime(300);
  }
  // Empties n1 and cuts it off. It tries to bootstrap at each of three starts, in vain.
  void StartThreeTimesCutOff() {
    cluster_.Partition({{"n1"}, {"n2", "n3"}});
    cluster_.Restart("n1", /*wipe=*/true);
    for (int i = 0; i < 5; ++i) {
      cluster_.Send("n1", WriteRequest{protocol::Write{"x", "1"}});
      cluster_.AdvanceTime(500);
      cluster_.Restart("n1");
    }
  }
  const raft::Raft& Raft(const char* node) { return cluster_.node(node).raft(); }

  Cluster cluster_;
};

TEST_F(EmptiedFounder, CatchesUpAgain) {
  StartThreeTimesCutOff();
  const Member before = Raft("n1").self();
  EXPECT_TRUE(Written(cluster_.Write("n2", "x", "2")));
  ASSERT_GT(Raft("n1").term(), Raft("n2").term());
  cluster_.Heal();
  ASSERT_TRUE(cluster_.AdvanceUntil(
      [&] { return Raft("n1").commit_index() == Raft("n2").commit_index(); }, 5'000));
  EXPECT_NE(Raft("n1").self(), before) << "it may vote again where it has voted";
  EXPECT_TRUE(Raft("n1").is_unlisted());
  EXPECT_TRUE(Written(cluster_.Write("n1", "x", "3")));
}

TEST_F(EmptiedFounder, KeepsItsNewIncarnationAfterARestart) {
  StartThreeTimesCutOff();
  cluster_.Heal();
  cluster_.AdvanceTime(2'000);
  const Member anew = Raft("n1").self();
  cluster_.Restart("n1");
  EXPECT_EQ(Raft("n1").self(), anew);
  cluster_.AdvanceTime(2'000);
  EXPECT_EQ(Raft("n1").self(), anew);
  EXPECT_EQ(Raft("n1").commit_index(), Raft("n2").commit_index());
}

TEST_F(EmptiedFounder, DeposesNobody) {
  StartThreeTimesCutOff();
  EXPECT_TRUE(Written(cluster_.Write("n2", "x", "2")));
  const Term term = Raft("n2").term();
  const NodeId leader = Raft("n2").leader();
  cluster_.Heal();
  cluster_.AdvanceTime(3'000);
  EXPECT_EQ(Raft("n2").term(), term);
  EXPECT_EQ(Raft("n2").leader(), leader);
}

}  // namespace
}  // namespace tidemark::server::testing
