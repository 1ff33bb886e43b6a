// A forced or restored cluster continues the data of another one: its indexes and its lifetimes.
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/kv/term_history.h"
#include "verification/restore/test_cluster.h"

namespace tidemark::restore {
namespace {

constexpr uint64_t kSecondUs = 1'000'000;
constexpr uint64_t kSomeDayUs = 1'800'000'000 * kSecondUs;

class Continuing : public testing::Test {
 protected:
  void SetUp() override {
    now_us_ = kSomeDayUs;
    Begin({"n1", "n2", "n3"});
  }

  void Prepare(const std::vector<NodeId>& names, const std::string& backup) {
    site_ = std::make_unique<TestCluster>(names, ++sites_);
    site_->start_options()->storage.wall_clock = [] { return now_us_; };
    if (backup.empty()) return;
    for (const NodeId& name : names) EXPECT_EQ(site_->Restore(name, backup), absl::OkStatus());
  }
  void Begin(const std::vector<NodeId>& names, const std::string& backup = "") {
    Prepare(names, backup);
    for (const NodeId& name : names) EXPECT_EQ(site_->Start(name), absl::OkStatus());
    EXPECT_TRUE(site_->AwaitConvergence()) << site_->log();
  }
  // Stops all nodes. The next start of a node forces a cluster in place of the one of `token`.
  void LoseMajority(const protocol::Session& token) {
    for (const NodeId& name : site_->names()) site_->Crash(name);
    site_->start_options()->force_new_cluster = ClusterId(token.cluster);
  }
  void Force(const protocol::Session& token) {
    LoseMajority(token);
    ASSERT_EQ(site_->Start("n1"), absl::OkStatus());
    site_->start_options()->force_new_cluster.reset();
    ASSERT_TRUE(site_->AwaitConvergence()) << site_->log();
  }

  protocol::Reply Ask(protocol::RequestBody body, std::optional<protocol::Session> token = {},
                      const NodeId& node = "n1") {
    return site_
        ->Ask(node, {{.has_session = true}, std::move(body), token, /*accept_restored=*/true})
        .value();
  }
  protocol::Session Write(protocol::Write write, const NodeId& node = "n1") {
    return Ask(protocol::WriteRequest{std::move(write)}, {}, node).session.value();
  }
  // Returns why a read of key 7 is refused, or nullopt if it finds the key.
  std::optional<protocol::Reason> Refusal(std::optional<protocol::Session> token,
                                          uint64_t last_write_index = 0) {
    const protocol::Reply reply =
        Ask(protocol::RywReadRequest{"7", Index(last_write_index), true}, token);
    if (std::holds_alternative<protocol::RywReadOk>(reply.body)) return std::nullopt;
    return std::get<protocol::Error>(reply.body).reason.value();
  }
  const kv::StateMachine& State(const NodeId& name) {
    return site_->node(name)->server().machine();
  }

  static inline uint64_t now_us_ = 0;
  std::unique_ptr<TestCluster> site_;
  uint64_t sites_ = 0;
};

TEST_F(Continuing, AForceKeepsExactlyTheSessionsAndIndexesThatTheSurvivorHas) {
  const protocol::Session kept = Write({"7", "1"});
  site_->Crash("n1");
  ASSERT_TRUE(site_->RunUntil([this] {
    return site_->node("n2")->server().raft().is_leader() ||
           site_->node("n3")->server().raft().is_leader();
  }));
  const protocol::Session lost = Write({"8", "1"}, "n2");
  Force(kept);
  const protocol::Session next = Write({"8", "2"});
  EXPECT_NE(next.cluster, kept.cluster);
  EXPECT_GT(next.index, kSomeDayUs);
  EXPECT_EQ(Refusal(kept), std::nullopt);
  EXPECT_EQ(Refusal({}, kept.index), std::nullopt);
  EXPECT_EQ(Refusal({}, next.index), std::nullopt);
  EXPECT_EQ(Refusal(lost), protocol::Reason::kTokenLostHistory);
  EXPECT_EQ(Refusal({}, lost.index), protocol::Reason::kTokenLostHistory);
  EXPECT_EQ(State("n1").MetaOf("7").value().mod_index, kept.index);
}

TEST_F(Continuing, AForceAgesNoKey) {
  const protocol::Session token = Write({.key = "7", .value = "1", .ttl_ms = 60'000});
  ASSERT_TRUE(site_->TakeBackup("n1").ok());  // so that the survivor has a snapshot with a time
  now_us_ += 3'600 * kSecondUs;
  Force(token);
  EXPECT_EQ(Refusal(token), std::nullopt);
}

TEST_F(Continuing, AForceSkipsIndexesAfterAFailureAtEveryOperation) {
  Write({"6", "1"});
  ASSERT_TRUE(site_->TakeBackup("n1").ok());  // so that the survivor has a snapshot and a log
  const protocol::Session kept = Write({"7", "1"});
  LoseMajority(kept);
  const storage::SimulatedFileSystem before = *site_->disk("n1");
  int finished_without_flag = 0;
  bool failed = true;
  for (uint64_t at = 1; failed; ++at) {
    SCOPED_TRACE(at);
    LoseMajority(kept);
    *site_->disk("n1") = before;
    site_->disk("n1")->FailAt(at);
    failed = !site_->Start("n1").ok() || !site_->AwaitConvergence() || site_->node("n1") == nullptr;
    site_->Crash("n1");
    site_->disk("n1")->FailAt(uint64_t{1} << 40);
    site_->start_options()->force_new_cluster.reset();
    ASSERT_EQ(site_->Start("n1"), absl::OkStatus());
    if (site_->node("n1")->server().raft().cluster() == ClusterId(kept.cluster)) continue;
    finished_without_flag += failed;
    std::string replaced = "data/n1/replaced-";
    AppendHex(kept.cluster, 8, &replaced);
    ASSERT_TRUE(site_->disk("n1")->Exists(replaced));
    ASSERT_GT(Write({"8", "1"}).index, kSomeDayUs);
    ASSERT_EQ(Refusal(kept), std::nullopt);
    ASSERT_EQ(State("n1").size(), 3u);
  }
  EXPECT_GT(finished_without_flag, 5);
}

TEST_F(Continuing, AForceWithoutRoomForItsSnapshotLeavesTheNodeInItsCluster) {
  const protocol::Session token = Write({"7", "1"});
  LoseMajority(token);
  site_->disk("n1")->set_capacity_bytes(site_->disk("n1")->used_bytes() + (32 << 10));
  EXPECT_THAT(site_->Start("n1").ToString(), testing::HasSubstr("its first snapshot may need"));
  site_->start_options()->force_new_cluster.reset();
  ASSERT_EQ(site_->Start("n1"), absl::OkStatus());
  EXPECT_EQ(site_->node("n1")->server().raft().cluster(), ClusterId(token.cluster));
}

TEST_F(Continuing, EachRecoveryFromTheSameDataBeginsAboveTheEarlierOnes) {
  const protocol::Session kept = Write({"7", "1"});
  const std::string file = site_->TakeBackup("n1").value();
  Force(kept);
  for (int restores = 0; restores < 2; ++restores) {
    const protocol::Session abandoned = Write({"8", "1"});
    now_us_ += kSecondUs;
    Begin({"n1", "n2"}, file);
    EXPECT_GT(Write({"8", "2"}).index, abandoned.index);
    EXPECT_EQ(Refusal({}, abandoned.index), protocol::Reason::kTokenLostHistory);
    EXPECT_EQ(Refusal(kept), std::nullopt);
  }
}

TEST_F(Continuing, AClockThatIsBehindOrAbsurdlyAheadStillSkipsTheLostIndexes) {
  const protocol::Session kept = Write({"7", "1"});
  const std::string file = site_->TakeBackup("n1").value();
  for (const uint64_t clock : {kSecondUs, (uint64_t{1} << 52) - 1, uint64_t{1} << 62}) {
    now_us_ = clock;
    Begin({"n1"}, file);
    const protocol::LogIndex index = Write({"8", "1"}).index;
    EXPECT_GT(index, kept.index + kv::kIndexesSkippedByRestore);
    EXPECT_LT(index, 2 * kv::kIndexesSkippedByRestore);
  }
}

TEST_F(Continuing, NoNodeOfARestoredClusterEverHasAKeyThatHasExpiredSinceTheBackup) {
  constexpr int kCodes = 2'100;  // more than two ticks delete
  for (int key = 100; key < 100 + kCodes; ++key) {
    Write({.key = Concat(key), .value = "1", .ttl_ms = 600'000});
  }
  Write({"6", "1"});
  Write({.key = "7", .value = "1", .ttl_ms = 3'600'000});
  Write({.key = "8", .value = "1", .ttl_ms = 600'000});
  const std::string file = site_->TakeBackup("n1").value();
  ASSERT_EQ(ParseBackup(file)->state->size(), kCodes + 3u);
  ASSERT_NE(ParseBackup(file)->state->first_index_without_deadline(), 0u);
  now_us_ += 1'000 * kSecondUs;
  Prepare({"a", "b"}, file);
  for (const char* name : {"a", "b"}) ASSERT_EQ(site_->Start(name), absl::OkStatus());
  for (const char* name : {"a", "b"}) {
    ASSERT_TRUE(site_->RunUntil([&] { return State(name).size() > 0; }));
    EXPECT_EQ(State(name).size(), 2u);
    EXPECT_NEAR(State(name).MetaOf("7").value().ttl_ms.value(), 2'600'000, 1'000);
  }
  EXPECT_THAT(site_->log(), testing::HasSubstr(
                                "is 1000 s old by this machine's clock, so 2101 of its 2102 keys"));
}

TEST_F(Continuing, ABackupWithoutATimeOrFromTheFutureKeepsItsLifetimes) {
  for (const uint64_t taken_us : {uint64_t{0}, kSomeDayUs + 3'600 * kSecondUs}) {
    now_us_ = taken_us;
    Begin({"n1"});
    Write({.key = "7", .value = "1", .ttl_ms = 60'000});
    const std::string file = site_->TakeBackup("n1").value();
    now_us_ = kSomeDayUs;
    Begin({"n1"}, file);
    EXPECT_NEAR(State("n1").MetaOf("7").value().ttl_ms.value(), 60'000, 1'000) << taken_us;
  }
}

}  // namespace
}  // namespace tidemark::restore
