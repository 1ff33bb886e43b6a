#include "node/host/node_host.h"

#include <cstdint>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::host {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

const Member kSelf{"n1", Incarnation(11)};
const Member kLeader{"n2", Incarnation(22)};
constexpr ClusterId kCluster(0xc1);
constexpr Term kTerm(1);

// A follower of three, whose leader and disk are played by the test.
class NodeHostTest : public ::testing::Test, public Ports {
 protected:
  NodeHostTest() {
    raft::ConfigurationEntry first;
    first.configuration = {kCluster, {kSelf, kLeader, Member{"n3", Incarnation(33)}}};
    first.stamp = raft::TermStamp(7);
    server::RecoveredState recovered;
    recovered.hard_state = {kTerm, kLeader};
    recovered.log = {
        std::make_shared<const raft::Entry>(raft::Entry{{kTerm, Index(1)}, std::move(first)})};
    server::StartParameters parameters;
    parameters.identity = {kSelf, {"n1", "n2", "n3"}, raft::BootId(1)};
    Ports* const ports = this;
    host_ = std::make_unique<NodeHost>(server::Options(), parameters, std::move(recovered), Time(),
                                       ports);
    host_->Step(Time(), {});
  }

  void Emit(const server::Event& /*event*/) override {}
  void Submit(server::Output* out) override {
    if (!out->records.empty()) submitted_ = out->batch_number;
  }
  std::vector<server::Input> CollectInlineResults() override { return {}; }
  void Send(server::PeerMessage message) override {
    const auto* body = std::get_if<raft::Body>(&message.body);
    const auto* reply = body == nullptr ? nullptr : std::get_if<raft::AppendReply>(body);
    if (reply == nullptr) return;
    last_round_ = reply->echo.round;
    acknowledged_.push_back(std::get<raft::AppendAccepted>(reply->result).match_index.value());
  }
  void SendReply(protocol::Reply&& /*reply*/) override {}

  void Give(server::Input input) { host_->Step(Time(), std::span(&input, 1)); }
  void Hear(raft::Body body) {
    Give(server::PeerMessage{{kLeader, kSelf, kCluster}, std::move(body)});
  }
  // The leader sends the entry at `index`.
  void Append(uint64_t index) {
    raft::AppendEntries append;
    append.term = kTerm;
    append.prev = {kTerm, Index(index - 1)};
    append.entries = {std::make_shared<const raft::Entry>(
        raft::Entry{{kTerm, Index(index)}, raft::NoOp{raft::TermStamp(7)}})};
    append.round = index;
    append.boot_id = raft::BootId(2);
    Hear(std::move(append));
  }
  // Returns the last entries that were acknowledged since the last call.
  std::vector<uint64_t> Acknowledged() { return std::exchange(acknowledged_, {}); }

  std::unique_ptr<NodeHost> host_;
  uint64_t submitted_ = 0;
  std::vector<uint64_t> acknowledged_;
  uint64_t last_round_ = 0;
};

TEST_F(NodeHostTest, DurableMessagesLeaveWhenTheirRecordsAreOnDisk) {
  std::vector<uint64_t> sequences;
  for (const uint64_t index : {2, 3, 4}) {
    Append(index);
    sequences.push_back(submitted_);
  }
  EXPECT_THAT(Acknowledged(), IsEmpty());
  EXPECT_TRUE(host_->has_unsent_durable_messages());
  Give(server::BatchPersisted{sequences[0]});
  EXPECT_THAT(Acknowledged(), ElementsAre(2));
  Give(server::BatchPersisted{sequences[2]});
  EXPECT_THAT(Acknowledged(), ElementsAre(3, 4));
  EXPECT_FALSE(host_->has_unsent_durable_messages());
}

// A leader sends heartbeats for as long as the disk of its follower hangs.
TEST_F(NodeHostTest, FewDurableMessagesWaitForADiskThatHangsForLong) {
  Append(2);
  for (uint64_t round = 3; round < 10'000; ++round) {
    Hear(raft::AppendEntries{
        .term = kTerm, .prev = {kTerm, Index(2)}, .round = round, .boot_id = raft::BootId(2)});
  }
  EXPECT_THAT(Acknowledged(), IsEmpty());
  Give(server::BatchPersisted{submitted_});
  EXPECT_EQ(last_round_, 9'999);
  EXPECT_LE(Acknowledged().size(), 1'000);
}

TEST_F(NodeHostTest, NoDurableMessageLeavesAfterARollback) {
  Append(2);
  Hear(raft::RollbackNotice{kTerm, 3, {kTerm, Index(9)}, raft::BootId(2)});
  EXPECT_TRUE(host_->is_rolled_back());
  EXPECT_FALSE(host_->is_rollback_recorded()) << "the mark is not on disk yet";
  Give(server::BatchPersisted{submitted_});
  EXPECT_TRUE(host_->is_rollback_recorded());
  EXPECT_THAT(Acknowledged(), IsEmpty());
}

}  // namespace
}  // namespace tidemark::host
