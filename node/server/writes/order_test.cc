// Tests that a single node on stdin appends writes in their order, even if some have to wait.
#include <cstdint>
#include <string>
#include <variant>

#include "gtest/gtest.h"
#include "node/server/testing/cluster.h"
#include "node/server/testing/sessions.h"
#include "protocol/requests.h"

namespace tidemark::server {
namespace {

class WritesInOrder : public ::testing::Test {
 protected:
  static Options OnStdin() {
    Options options;
    options.reads_in_order = true;
    return options;
  }

  // Sends a write that has to wait for log space, and returns its msg_id.
  static int64_t SendLongWrite(testing::Cluster* cluster) {
    cluster->Write("n1", "x", "0");
    cluster->DeliverTogether("n1", {FreeSpaceReport{.batch_number = UINT32_MAX, .bytes = kLittle}});
    return cluster->Send("n1", Write(std::string(2 * kLittle, '1')));
  }
  static protocol::RequestBody Write(const std::string& value) {
    return protocol::WriteRequest{protocol::Write{"x", value}, {}};
  }
  static bool IsDone(const protocol::ReplyBody* reply) {
    return reply != nullptr && !std::holds_alternative<protocol::Error>(*reply);
  }

  static constexpr uint64_t kLittle = 50'000;
  testing::Cluster cluster_{{.node_ids = {"n1"}, .options = OnStdin()}};
};

TEST_F(WritesInOrder, AShortWriteWaitsBehindALongOne) {
  const int64_t first = SendLongWrite(&cluster_);
  const int64_t second = cluster_.Send("n1", Write("2"));
  cluster_.AdvanceTime(1'000);
  EXPECT_EQ(cluster_.FindReplyBody(second), nullptr);
  cluster_.DeliverTogether("n1",
                           {FreeSpaceReport{.batch_number = UINT32_MAX, .bytes = 10 * kLittle}});
  EXPECT_TRUE(IsDone(cluster_.FindReplyBody(first)));
  EXPECT_EQ(testing::ValueOf(cluster_.Read("n1", "x")), "2");
}

TEST_F(WritesInOrder, ADeleteGoesOnWhenAFullDiskRefusesTheWriteBeforeIt) {
  const int64_t first = SendLongWrite(&cluster_);
  const int64_t second = cluster_.Send("n1", protocol::WriteRequest{protocol::Delete{"x"}, {}});
  cluster_.DeliverTogether(
      "n1", {FreeSpaceReport{.batch_number = UINT32_MAX, .bytes = kLittle, .is_full = true}});
  ASSERT_NE(cluster_.FindReplyBody(first), nullptr);
  EXPECT_EQ(testing::AsError(*cluster_.FindReplyBody(first)).reason, protocol::Reason::kNoRoom);
  EXPECT_TRUE(IsDone(cluster_.FindReplyBody(second)));
}

TEST_F(WritesInOrder, AWriteGoesOnWhenTheWriteBeforeItTimesOut) {
  const int64_t first = SendLongWrite(&cluster_);
  cluster_.AdvanceTime(5'000);
  const int64_t second = cluster_.Send("n1", Write("2"));
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(first) != nullptr; }));
  EXPECT_FALSE(IsDone(cluster_.FindReplyBody(first)));
  EXPECT_TRUE(IsDone(cluster_.FindReplyBody(second)));
}

TEST_F(WritesInOrder, AChangeThatWaitsForARemovalHoldsNoWriteBack) {
  using Kind = protocol::ChangeMember::Kind;
  Options options = OnStdin();
  options.raft.learners = {"n2"};
  testing::Cluster cluster({.node_ids = {"n1", "n2"}, .options = options});
  cluster.Write("n1", "x", "0");
  int64_t change = 0;
  for (const Kind kind : {Kind::kRemove, Kind::kAdd}) {
    change = cluster.Send("n1", protocol::WriteRequest{protocol::ChangeMember{kind, "n2"}, {}});
  }
  EXPECT_TRUE(IsDone(cluster.FindReplyBody(cluster.Send("n1", Write("1")))));
  EXPECT_EQ(cluster.FindReplyBody(change), nullptr);
  cluster.AdvanceTime(1'000);
  EXPECT_TRUE(IsDone(cluster.FindReplyBody(change)));
}

TEST_F(WritesInOrder, IsNoRuleForServe) {
  testing::Cluster cluster({.node_ids = {"n1"}});
  const int64_t first = SendLongWrite(&cluster);
  EXPECT_NE(testing::CommitIndexOf(cluster.Write("n1", "x", "2")), 0u);
  EXPECT_EQ(cluster.FindReplyBody(first), nullptr);
}

}  // namespace
}  // namespace tidemark::server
