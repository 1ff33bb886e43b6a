#include "node/serve/guarded_server.h"

#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "node/server/testing/sessions.h"

namespace tidemark::net {
namespace {

class GuardedServer : public server::testing::Sessions {
 protected:
  static constexpr uint64_t kLeastHistory = 10'000;

  GuardedServer()
      : Sessions({.options = {.raft = {.keep_log_bytes = 1'000, .max_log_bytes = 1'000},
                              .mode = server::Mode::kServe,
                              .applied_bytes_per_step = 1,
                              .change_history_bytes = kLeastHistory,
                              .snapshot_log_bytes = 1'000'000}}) {}

  MemoryGuard::Usage UsageAt(const NodeId& node) {
    return MemoryUsageOf(cluster_.node(node), kLeastHistory).value();
  }
  // Gives n1 the inputs of a guard that has no memory to spare, and returns their number.
  size_t Guard(const MemoryGuard::Usage& usage, bool history_grows = false) {
    MemoryGuard guard([] { return 100; });
    guard.UpdateAndCheckLimit(Time(), usage);
    std::vector<server::Input> inputs;
    AddGuardInputs(guard, usage, cluster_.node("n1"), history_grows, &inputs);
    const size_t count = inputs.size();
    if (count > 0) cluster_.DeliverTogether("n1", std::move(inputs));
    return count;
  }
  void WriteEnoughForASnapshot() {
    for (const char* key : {"a", "b", "c"}) cluster_.Write("n1", key, std::string(400'000, '1'));
  }
};

TEST_F(GuardedServer, ReportsItsDataAndBothLimits) {
  cluster_.Ask("n1", protocol::WriteRequest{protocol::SetLimit{5'000}});
  cluster_.Ask("n1", protocol::WriteRequest{protocol::LimitKeptReads{7'000}});
  const MemoryGuard::Usage usage = UsageAt("n1");
  EXPECT_EQ(usage.data_bytes, 102u);
  EXPECT_GT(usage.memory.live_bytes, 0u);
  EXPECT_EQ(usage.max_data_bytes, 5'000u);
  EXPECT_EQ(usage.max_kept_read_bytes, 7'000u);
  EXPECT_EQ(usage.min_kept_read_bytes, MinKeptReadBytes(Limits()));
}

TEST_F(GuardedServer, CountsAClientThatHasNoOutcomes) {
  RegisterClient("n1");
  EXPECT_GT(UsageAt("n1").outcome_bytes, sizeof(kv::Writer));
}

TEST_F(GuardedServer, IsCurrentOnlyWithALeaderAndAnAppliedEntryOfItsTerm) {
  EXPECT_TRUE(UsageAt("n1").has_applied_current_term);
  CutOffLeader();
  const NodeId successor = AwaitSuccessor();
  EXPECT_FALSE(UsageAt(successor).has_applied_current_term);
  AwaitN1SteppedDown();
  EXPECT_FALSE(UsageAt("n1").has_applied_current_term);
  EXPECT_TRUE(cluster_.AdvanceUntil([&] { return UsageAt(successor).has_applied_current_term; }));
}

// Backpressure for uncommitted entries could last for ever.
TEST_F(GuardedServer, CountsOnlyCommittedEntriesAsItsBacklog) {
  for (int i = 0; i < 10; ++i) cluster_.Send("n1", server::testing::Put("1"));
  EXPECT_EQ(UsageAt("n1").backlog_bytes, 0u);
  EXPECT_TRUE(cluster_.AdvanceUntil([&] { return UsageAt("n2").backlog_bytes > 0; }));
  cluster_.AdvanceTime(200);
  EXPECT_EQ(UsageAt("n2").backlog_bytes, 0u);
}

TEST_F(GuardedServer, HasBackpressureUntilItsSnapshotNeedsNoOldValues) {
  cluster_.disk("n1").delays_slice_acks = true;
  WriteEnoughForASnapshot();
  MemoryGuard::Usage usage = UsageAt("n1");
  usage.memory.pinned_bytes = usage.memory.live_bytes;
  Guard(usage);
  EXPECT_TRUE(cluster_.node("n1").raft().has_backpressure());
  EXPECT_EQ(Guard(usage), 0u);
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return !UsageAt("n1").is_taking_snapshot; }));
  Guard(UsageAt("n1"));
  EXPECT_FALSE(cluster_.node("n1").raft().has_backpressure());
}

TEST_F(GuardedServer, HasItsHistoryResizedUnlessTheSizeIsFixed) {
  cluster_.DeliverTogether("n1", {server::ChangeHistoryLimit{kLeastHistory + 500}});
  EXPECT_EQ(UsageAt("n1").extra_history_bytes, 500u);
  EXPECT_EQ(Guard(UsageAt("n1")), 0u);
  Guard(UsageAt("n1"), /*history_grows=*/true);
  EXPECT_EQ(cluster_.node("n1").max_change_history_bytes(), kLeastHistory);
}

TEST_F(GuardedServer, ReportsNothingWhileItLoadsInPlace) {
  cluster_.disk("n3").two_states_fit = false;
  cluster_.disk("n3").snapshot_loads_hang = true;
  cluster_.Partition({{"n1", "n2"}, {"n3"}});
  WriteEnoughForASnapshot();
  cluster_.Heal();
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return !cluster_.node("n3").has_keys(); }));
  EXPECT_FALSE(MemoryUsageOf(cluster_.node("n3"), kLeastHistory));
}

TEST(GuardedServerOfAnOldCluster, HasNoFloorForKeptReadsBecauseItCannotLimitThem) {
  server::testing::Cluster cluster({.options = {.raft = {.newest_level = raft::kFirstLevel}}});
  cluster.Write("n1", "x", "0");
  EXPECT_EQ(MemoryUsageOf(cluster.node("n1"), 0).value().min_kept_read_bytes, std::nullopt);
}

}  // namespace
}  // namespace tidemark::net
