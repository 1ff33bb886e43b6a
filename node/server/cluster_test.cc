// Tests of whole clusters: bootstrap, forwarding, failures.
#include "node/server/testing/cluster.h"

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "protocol/requests.h"

namespace tidemark::server {

using protocol::ClientRequest;
using protocol::Error;
using protocol::ReadOk;
using protocol::ReadRequest;
using protocol::Reason;
using protocol::ReplyBody;
using protocol::RywReadOk;
using protocol::RywReadRequest;
using protocol::ServedByFollower;
using protocol::ServedByLeader;
using protocol::StatusOk;
using protocol::StatusRequest;
using protocol::TxnOk;
using protocol::WriteOk;
using protocol::WriteRequest;

namespace {

using testing::Cluster;

uint64_t CommitIndex(const ReplyBody& reply) {
  const auto* ok = std::get_if<WriteOk>(&reply);
  return ok != nullptr ? ok->commit_index.value() : 0;
}

std::string Value(const ReplyBody& reply) {
  if (const auto* ok = std::get_if<ReadOk>(&reply)) return ok->value;
  if (const auto* ok = std::get_if<RywReadOk>(&reply)) return ok->value;
  if (const auto* error = std::get_if<Error>(&reply)) return "error: " + error->text;
  return "";
}

int Code(const ReplyBody& reply) {
  const auto* error = std::get_if<Error>(&reply);
  return error != nullptr ? static_cast<int>(error->code) : 0;
}

TEST(Bootstrap, IsSilentUntilSomebodyNeedsALeader) {
  Cluster cluster({});
  EXPECT_EQ(Code(cluster.RywRead("n2", "x", 0)), 20);
  cluster.AdvanceTime(60'000);
  EXPECT_EQ(cluster.messages_sent(), 0);
  EXPECT_EQ(cluster.leader(), "");
}

TEST(Bootstrap, FirstWriteAtTheFounderTakesSixDelays) {
  Cluster cluster({.delay = Duration::Millis(10)});
  EXPECT_EQ(CommitIndex(cluster.Write("n1", "x", "1")), 3u);
  EXPECT_LE(cluster.now_ms(), 60 + 6 * 10);
}

TEST(Bootstrap, FirstWriteElsewhereTakesTwelveDelays) {
  Cluster cluster({.delay = Duration::Millis(10)});
  EXPECT_EQ(CommitIndex(cluster.Write("n3", "x", "1")), 3u);
  EXPECT_LE(cluster.now_ms(), 60 + 12 * 10);
}

TEST(Bootstrap, NeedsEveryNode) {
  Cluster cluster({});
  cluster.Kill("n3");
  EXPECT_EQ(Code(cluster.Write("n1", "x", "1")), 11);
  cluster.Restart("n3");
  EXPECT_NE(CommitIndex(cluster.Write("n1", "x", "1")), 0u);
}

// n2 has voted in term 1 for a founder that has lost its data. The new incarnation knows of no term
// and also asks in term 1, so it must go on to the next one.
TEST(Bootstrap, SucceedsAfterTheFounderHasLostItsMemory) {
  Cluster cluster({});
  cluster.Kill("n3");
  cluster.Send("n1", WriteRequest{protocol::Write{"x", "0"}});
  cluster.AdvanceTime(100);
  cluster.Kill("n1");
  cluster.Restart("n1", /*wipe=*/true);
  cluster.Restart("n3");
  EXPECT_NE(CommitIndex(cluster.Write("n1", "x", "1")), 0u);
}

TEST(OneNode, LeadsAtOnce) {
  Cluster cluster({.node_ids = {"n1"}});
  EXPECT_EQ(cluster.leader(), "n1");
  EXPECT_EQ(CommitIndex(cluster.Write("n1", "x", "1")), 3u);
  EXPECT_EQ(Value(cluster.Read("n1", "x")), "1");
  EXPECT_EQ(cluster.now_ms(), 0);
}

TEST(RywRead, IsServedByTheFollowerThatHasTheWrite) {
  Cluster cluster({});
  const uint64_t index = CommitIndex(cluster.Write("n1", "x", "1"));
  const ReplyBody reply = cluster.RywRead("n2", "x", index);
  ASSERT_EQ(Value(reply), "1");
  const auto& served = std::get<ServedByFollower>(std::get<RywReadOk>(reply).served);
  EXPECT_EQ(served.served_by, "n2");
  EXPECT_GE(served.follower_applied_index.value(), index);
}

TEST(RywRead, BehindAPartitionWaitsThenGoesToTheLeader) {
  Cluster cluster({});
  cluster.Write("n1", "x", "0");
  cluster.Partition({{"n1", "n3"}, {"n2"}});
  const uint64_t index = CommitIndex(cluster.Write("n1", "x", "1"));
  const int64_t read =
      cluster.Send("n2", RywReadRequest{"x", Index(index), true, Duration::Millis(100)});
  cluster.AdvanceTime(90);
  EXPECT_EQ(cluster.FindReplyBody(read), nullptr);
  cluster.Heal();
  ASSERT_TRUE(cluster.AdvanceUntil([&] { return cluster.FindReplyBody(read) != nullptr; }));
  EXPECT_EQ(Value(*cluster.FindReplyBody(read)), "1");
}

TEST(RywRead, FromTheFutureIsRefusedByAConfirmedLeader) {
  Cluster cluster({});
  cluster.Write("n1", "x", "0");
  for (const char* node : {"n1", "n2", "n3"}) {
    const ReplyBody reply = cluster.RywRead(node, "x", 999);
    ASSERT_EQ(Code(reply), 22) << node;
    EXPECT_EQ(std::get<Error>(reply).reason, Reason::kTokenFromFuture);
  }
  EXPECT_LE(cluster.now_ms(), 100);
}

TEST(RywRead, PartitionedLeaderDoesNotRejectANewerIndex) {
  Cluster cluster({});
  cluster.Write("n1", "x", "0");
  cluster.Partition({{"n1"}, {"n2", "n3"}});
  const uint64_t index = CommitIndex(cluster.Write("n2", "x", "1"));
  const int64_t read = cluster.Send("n1", RywReadRequest{"x", Index(index), true, {}});
  cluster.AdvanceTime(3'000);
  EXPECT_EQ(cluster.FindReplyBody(read), nullptr);
  cluster.Heal();
  ASSERT_TRUE(cluster.AdvanceUntil([&] { return cluster.FindReplyBody(read) != nullptr; }));
  EXPECT_EQ(Value(*cluster.FindReplyBody(read)), "1");
}

TEST(RywRead, IsServedByTheLeaderOnRequest) {
  Cluster cluster({});
  const uint64_t index = CommitIndex(cluster.Write("n1", "x", "1"));
  const ReplyBody reply = cluster.RywRead("n2", "x", index, /*prefer_follower=*/false);
  ASSERT_EQ(Value(reply), "1");
  EXPECT_EQ(std::get<ServedByLeader>(std::get<RywReadOk>(reply).served),
            (ServedByLeader{"n1", Reason::kLeaderPreferred}));
}

TEST(Read, IsLinearizableAtEveryNode) {
  Cluster cluster({});
  cluster.Write("n1", "x", "0");
  for (int i = 1; i <= 20; ++i) {
    const std::string value = std::to_string(i);
    ASSERT_NE(CommitIndex(cluster.Write(i % 2 == 0 ? "n2" : "n3", "x", value)), 0u);
    EXPECT_EQ(Value(cluster.Read(i % 3 == 0 ? "n1" : "n2", "x")), value);
  }
}

TEST(Read, DeposedLeaderWaitsForTheNewLeader) {
  Cluster cluster({});
  cluster.Write("n1", "x", "0");
  cluster.Partition({{"n1"}, {"n2", "n3"}});
  const int64_t read = cluster.Send("n1", ReadRequest{"x"});
  ASSERT_NE(CommitIndex(cluster.Write("n3", "x", "1")), 0u);
  EXPECT_EQ(cluster.FindReplyBody(read), nullptr);
  cluster.Heal();
  ASSERT_TRUE(cluster.AdvanceUntil([&] { return cluster.FindReplyBody(read) != nullptr; }));
  EXPECT_EQ(Value(*cluster.FindReplyBody(read)), "1");
}

TEST(Failover, TheNextWriteSucceedsWithinASecond) {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    Cluster cluster({.seed = seed});
    cluster.Write("n1", "x", "0");
    cluster.Kill("n1");
    const int64_t before = cluster.now_ms();
    ASSERT_NE(CommitIndex(cluster.Write("n2", "x", "1")), 0u);
    EXPECT_LE(cluster.now_ms() - before, 1'000) << "seed " << seed;
  }
}

TEST(Failover, AWriteWhoseLeaderDiesHappensOnceAndIsAcknowledged) {
  Cluster cluster({});
  cluster.Write("n2", "list", "[]");
  protocol::Txn append{{{protocol::TxnOp::Kind::kAppend, "list", "1"}}};
  const int64_t write = cluster.Send("n2", WriteRequest{append});
  cluster.AdvanceTime(2);  // replicated, not yet known to be committed
  cluster.Kill("n1");
  ASSERT_TRUE(cluster.AdvanceUntil([&] { return cluster.FindReplyBody(write) != nullptr; }));
  EXPECT_TRUE(std::holds_alternative<TxnOk>(*cluster.FindReplyBody(write)));
  EXPECT_EQ(Value(cluster.Read("n3", "list")), "[1]");
}

// A lost request is repeated one interval after it was sent, not at some later check.
TEST(Forwarding, ALostQuestionIsAskedAgainOneIntervalLater) {
  int64_t lost_at = -1;
  Cluster cluster({});
  cluster.Write("n2", "x", "0");  // n2 has its writer
  cluster.AdvanceTime(100);
  std::vector<int64_t> asked_at;
  cluster.on_send = [&](const PeerMessage& message) {
    const auto* peer_request = std::get_if<PeerRequest>(&message.body);
    if (peer_request != nullptr) asked_at.push_back(cluster.now_ms());
  };
  cluster.Send("n2", WriteRequest{protocol::Write{"x", "1"}});
  cluster.Partition({{"n1", "n3"}, {"n2"}});
  lost_at = cluster.now_ms();
  cluster.AdvanceTime(20);
  cluster.Heal();
  cluster.AdvanceTime(2'000);
  ASSERT_EQ(asked_at.size(), 2u);
  EXPECT_EQ(asked_at[1] - lost_at, 250);
}

// If the followers are slow, each node repeats its request. If each copy were appended, the log
// would grow faster than it is committed, and become slower and slower.
TEST(Forwarding, AWriteUnderWayIsNotAppendedAgain) {
  Cluster cluster({});
  cluster.Write("n2", "x", "0");
  ASSERT_EQ(cluster.leader(), "n1");
  PeerMessage asked;
  cluster.on_send = [&](const PeerMessage& message) {
    if (std::holds_alternative<PeerRequest>(message.body)) asked = message;
  };
  cluster.Send("n2", WriteRequest{protocol::Write{"x", "1"}});
  ASSERT_TRUE(std::holds_alternative<PeerRequest>(asked.body));
  cluster.on_send = nullptr;
  cluster.Partition({{"n1"}, {"n2"}, {"n3"}});
  const uint64_t before = cluster.node("n1").raft().log().last_index().value();
  for (int i = 0; i < 3; ++i) cluster.Deliver("n1", asked);
  EXPECT_EQ(cluster.node("n1").raft().log().last_index().value(), before + 1);
  // Another leader does not know the write, so it appends it.
  cluster.Partition({{"n1"}, {"n2", "n3"}});
  cluster.AdvanceUntil([&] { return cluster.leader() != "n1"; });
  cluster.Heal();
  cluster.AdvanceTime(2'000);
  EXPECT_EQ(Value(cluster.Read("n3", "x")), "1");
}

TEST(Restart, KeepsDurableWrites) {
  Cluster cluster({});
  const uint64_t index = CommitIndex(cluster.Write("n1", "x", "1"));
  for (const char* node : {"n1", "n2", "n3"}) cluster.Kill(node);
  for (const char* node : {"n1", "n2", "n3"}) cluster.Restart(node);
  EXPECT_EQ(Value(cluster.RywRead("n3", "x", index)), "1");
  EXPECT_NE(CommitIndex(cluster.Write("n3", "x", "2")), 0u);
}

TEST(EmptyMemory, WipedNodeIsNotInTheQuorumUntilReadmitted) {
  Options strict;
  strict.raft.readmit = false;
  Cluster cluster({.options = strict});
  const uint64_t index = CommitIndex(cluster.Write("n1", "x", "1"));
  cluster.Restart("n3", /*wipe=*/true);
  cluster.AdvanceTime(500);
  EXPECT_TRUE(cluster.node("n3").raft().is_unlisted());
  EXPECT_EQ(Value(cluster.RywRead("n3", "x", index)), "1");
  cluster.Kill("n2");
  // n1 and the unlisted node are no majority.
  EXPECT_EQ(Code(cluster.Write("n1", "x", "2")), 13);
  cluster.Restart("n2");
  EXPECT_NE(CommitIndex(cluster.Write("n3", "x", "3")), 0u);
}

TEST(EmptyMemory, WipedMajorityDoesNotBootstrapAgain) {
  Cluster cluster({});
  cluster.Write("n1", "x", "1");
  cluster.Restart("n1", /*wipe=*/true);
  cluster.Restart("n2", /*wipe=*/true);
  EXPECT_EQ(Code(cluster.Write("n1", "x", "2")), 11);
  EXPECT_EQ(cluster.leader(), "");
}

// A round of messages that began before a read arrived proves nothing for it.
TEST(Reads, AreConfirmedTogetherWithinAStep) {
  Cluster cluster({});
  cluster.Write("n1", "x", "1");
  cluster.AdvanceTime(200);
  const auto read = [](int64_t msg_id) {
    return Input(ClientRequest{{"c1", msg_id}, ReadRequest{"x"}, {}});
  };
  cluster.DeliverTogether("n1", {read(1001), read(1002)});
  EXPECT_EQ(cluster.node("n1").raft().pending_read_count(), 1u);
  cluster.DeliverTogether("n1", {read(1003)});
  EXPECT_EQ(cluster.node("n1").raft().pending_read_count(), 2u);
  cluster.AdvanceTime(200);
  for (const int64_t msg_id : {1001, 1002, 1003}) {
    const ReplyBody* const answer = cluster.FindReplyBody(msg_id);
    ASSERT_NE(answer, nullptr) << msg_id;
    EXPECT_EQ(Value(*answer), "1");
  }
}

// Operators notice by it that nodes were started for the wrong cluster.
TEST(StatusOfANode, CountsMessagesThatWereRefused) {
  Cluster cluster({});
  PeerMessage message;
  cluster.on_send = [&message](const PeerMessage& sent) { message = sent; };
  cluster.Write("n1", "x", "1");
  message.header.cluster = ClusterId(7);
  const NodeId to = message.header.to.id;
  cluster.Deliver(to, message);
  EXPECT_EQ(std::get<StatusOk>(cluster.Ask(to, StatusRequest{})).rejected_messages, 1u);
}

}  // namespace
}  // namespace tidemark::server
