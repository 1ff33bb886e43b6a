// Tests that another node leads when the leader's disk hangs, and that nothing acknowledged is
// lost.
#include <cstdint>
#include <string>

#include "common/base/concat.h"
#include "gtest/gtest.h"
#include "node/server/testing/cluster.h"
#include "node/server/testing/sessions.h"
#include "protocol/requests.h"

namespace tidemark::server {

using protocol::WriteRequest;

namespace {

using testing::Cluster;
using testing::CommitIndexOf;
using testing::ValueOf;

class ClusterWithHungDisk : public testing::Sessions {
 protected:
  bool AwaitAnotherLeader() {
    return cluster_.AdvanceUntil(
        [&] { return !cluster_.leader().empty() && cluster_.leader() != "n1"; }, 5'000);
  }
};

TEST_F(ClusterWithHungDisk, ElectsAnotherLeader) {
  cluster_.HangDisk("n1");
  const uint64_t index = CommitIndexOf(cluster_.Write("n2", "x", "1"));
  EXPECT_NE(index, 0u);
  ASSERT_TRUE(AwaitAnotherLeader());
  for (int i = 2; i < 20; ++i) {
    EXPECT_GT(CommitIndexOf(cluster_.Write("n3", "x", Concat(i))), index);
  }
  EXPECT_EQ(ValueOf(cluster_.Read("n2", "x")), "19");
  cluster_.ResumeDisk("n1");
  EXPECT_EQ(ValueOf(cluster_.Read("n1", "x")), "19");
}

// Until the disk answers, it makes no room either. So writes must wait for another leader.
TEST_F(ClusterWithHungDisk, WritesWaitingForSpaceMoveToTheNewLeader) {
  cluster_.disk("n1").reports_full = false;
  cluster_.disk("n1").free_bytes = raft::kReservedDiskBytes + 400;
  cluster_.AdvanceTime(200);
  cluster_.HangDisk("n1");
  for (int i = 0; i < 10; ++i) cluster_.Write("n2", "x", "1");
  EXPECT_NE(cluster_.leader(), "n1");
  EXPECT_LT(cluster_.now_ms(), 5'000);
}

TEST_F(ClusterWithHungDisk, CrashLosesNoAcknowledgedWrite) {
  cluster_.HangDisk("n1");
  cluster_.Write("n2", "x", "1");
  ASSERT_TRUE(AwaitAnotherLeader());
  cluster_.Kill("n1");
  cluster_.Write("n2", "x", "2");
  cluster_.disk("n1").is_hung = false;
  cluster_.Restart("n1");
  cluster_.Kill("n2");
  EXPECT_EQ(ValueOf(cluster_.Read("n1", "x")), "2");
}

TEST(TwoWithHungDisk, IsWaitedFor) {
  Cluster cluster({.node_ids = {"n1", "n2"}});
  cluster.Write("n1", "x", "0");
  const uint64_t term = cluster.node("n1").raft().term().value();
  cluster.HangDisk("n1");
  const int64_t write = cluster.Send("n2", WriteRequest{protocol::Write{"x", "1"}, {}});
  cluster.AdvanceTime(8'000);
  EXPECT_EQ(cluster.FindReplyBody(write), nullptr);
  EXPECT_EQ(cluster.leader(), "n1");
  cluster.ResumeDisk("n1");
  cluster.AdvanceTime(100);
  ASSERT_NE(cluster.FindReplyBody(write), nullptr);
  EXPECT_NE(CommitIndexOf(*cluster.FindReplyBody(write)), 0u);
  EXPECT_EQ(cluster.node("n2").raft().term().value(), term);
}

TEST(OneWithHungDisk, IsWaitedFor) {
  Cluster cluster({.node_ids = {"n1"}});
  cluster.Write("n1", "x", "0");
  cluster.HangDisk("n1");
  const int64_t write = cluster.Send("n1", WriteRequest{protocol::Write{"x", "1"}, {}});
  cluster.AdvanceTime(8'000);
  EXPECT_EQ(cluster.FindReplyBody(write), nullptr);
  EXPECT_EQ(cluster.leader(), "n1");
  cluster.ResumeDisk("n1");
  EXPECT_NE(CommitIndexOf(*cluster.FindReplyBody(write)), 0u);
}

}  // namespace
}  // namespace tidemark::server
