// Tests repeated peer requests. A node repeats a request until it gets an answer. A leader keeps it
// once, and not for ever.
#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/kv/commands/command_bytes.h"
#include "node/server/peer_messages.h"
#include "node/server/testing/cluster.h"
#include "node/server/testing/sessions.h"
#include "protocol/requests.h"

namespace tidemark::server {

using protocol::WriteRequest;

namespace {

using testing::Get;
using testing::ValueOf;

constexpr int kTimes = 40;
constexpr uint64_t kBootId = 77;

class RepeatedQuestion : public testing::Sessions {
 protected:
  RepeatedQuestion() {
    cluster_.Write("n2", "x", "0");
    cluster_.on_send = [this](const PeerMessage& message) {
      const auto* answer = std::get_if<server::PeerReply>(&message.body);
      answers_ += answer != nullptr && answer->boot_id == kBootId;
    };
  }

  // Sends n1 a request in the name of n2.
  template <typename Body>
  void AskN1(Body ask) {
    cluster_.Deliver("n1", PeerMessage{cluster_.node("n2").raft().HeaderFor("n1"),
                                       PeerRequest{kBootId, 1, std::move(ask)}});
  }
  // Repeats a request while n1 gets no answers, but not for so long that it steps down.
  template <typename Body>
  void AskWhileNobodyAnswersN1(const Body& ask) {
    cluster_.Partition({{"n1"}, {"n2", "n3"}});
    for (int i = 0; i < kTimes; ++i) AskN1(ask);
    cluster_.Heal();
    cluster_.AdvanceTime(200);
  }

  int answers_ = 0;
};

TEST_F(RepeatedQuestion, ReadIndexRequestIsAnsweredOnce) {
  AskWhileNobodyAnswersN1(ReadIndexRequest{});
  EXPECT_EQ(answers_, 1);
  AskN1(ReadIndexRequest{});
  cluster_.AdvanceTime(200);
  EXPECT_EQ(answers_, 2) << "that answer may be lost";
}

TEST_F(RepeatedQuestion, ForwardedReadIsAnsweredOnce) {
  AskWhileNobodyAnswersN1(ForwardRead{"x", Index(1'000), {}});
  EXPECT_EQ(answers_, 1);
}

TEST_F(RepeatedQuestion, CatchUpRequestIsAnsweredOnce) {
  AskWhileNobodyAnswersN1(CatchUpRequest{Index(1'000)});
  EXPECT_EQ(answers_, 1);
}

TEST_F(RepeatedQuestion, ToOpenAWriterAppendsOneEntry) {
  const Index last = Log("n1").last_index();
  const protocol::Command opening{{}, protocol::RegisterWriter{"n2", 5, 9}};
  cluster_.Partition({{"n1"}, {"n2", "n3"}});
  for (int i = 0; i < kTimes; ++i) AskN1(ForwardWrite{kv::EncodeCommand(opening)});
  EXPECT_EQ(Log("n1").last_index(), last.Next());
}

// The first answer is late because of a slow link. The outcome is known, so no second entry is
// appended.
TEST_F(RepeatedQuestion, ForAWriteThatIsAppliedAppendsNothing) {
  const Index last = Log("n1").last_index();
  const auto command = std::get<raft::Payload>(Log("n1").At(last)->body);
  ASSERT_TRUE(std::holds_alternative<protocol::Write>(kv::DecodeTrusted(command).operation));
  protocol::ApplyResult reported;
  cluster_.on_send = [&](const PeerMessage& message) {
    const auto* answer = std::get_if<server::PeerReply>(&message.body);
    if (answer == nullptr || answer->boot_id != kBootId) return;
    ++answers_;
    reported = std::get<protocol::ApplyResult>(answer->result);
  };
  for (int i = 0; i < kTimes; ++i) AskN1(ForwardWrite{command});
  EXPECT_EQ(Log("n1").last_index(), last);
  EXPECT_EQ(answers_, kTimes) << "each may be lost";
  EXPECT_EQ(reported.outcome.index, last.value());
  EXPECT_TRUE(std::holds_alternative<protocol::Done>(reported.outcome.result));
}

TEST_F(RepeatedQuestion, ForAWriteOfAClientThatIsAppliedAppendsNothing) {
  const testing::RegisteredClient client = RegisterClient("n1");
  cluster_.Ask("n1", testing::PutWithId("1", client.Id(1)));
  const Index last = Log("n1").last_index();
  const auto command = std::get<raft::Payload>(Log("n1").At(last)->body);
  ASSERT_TRUE(kv::HasClientWriteId(command));
  for (int i = 0; i < kTimes; ++i) AskN1(ForwardWrite{command});
  EXPECT_EQ(Log("n1").last_index(), last);
  EXPECT_EQ(answers_, kTimes);
}

// Another value has arrived under the same id, so the log must decide about it.
TEST_F(RepeatedQuestion, ForAnotherWriteUnderAnIdThatIsAppliedGoesThroughTheLog) {
  const Index last = Log("n1").last_index();
  protocol::Command other = kv::DecodeTrusted(std::get<raft::Payload>(Log("n1").At(last)->body));
  other.operation = protocol::Write{"x", "other"};
  AskN1(ForwardWrite{kv::EncodeCommand(other)});
  EXPECT_EQ(Log("n1").last_index(), last.Next());
}

// n2 gets the entry at once, and hears a second later that it is committed.
TEST_F(RepeatedQuestion, IsNotAskedAboutAWriteInTheOwnLog) {
  const Index committed = cluster_.node("n1").raft().commit_index();
  std::vector<PeerMessage> appends;
  int asked = 0;
  cluster_.should_drop = [&](const PeerMessage& message) {
    asked += std::holds_alternative<PeerRequest>(message.body);
    if (message.header.to.id != "n2") return false;
    if (testing::RaftMessageIn<raft::AppendEntries>(message) != nullptr) appends.push_back(message);
    return true;
  };
  const int64_t write = cluster_.Send("n2", testing::Put("1"));
  for (int i = 0; i < 100; ++i) {
    cluster_.AdvanceTime(10);
    for (PeerMessage& message : std::exchange(appends, {})) {
      auto& append = std::get<raft::AppendEntries>(std::get<raft::Body>(message.body));
      append.commit_index = std::min(append.commit_index, committed);
      cluster_.Deliver("n2", std::move(message));
    }
  }
  EXPECT_EQ(cluster_.FindReplyBody(write), nullptr);
  EXPECT_EQ(asked, 1);
  cluster_.should_drop = nullptr;
  EXPECT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(write) != nullptr; }));
}

// Only n2 gets the entry of n1, which then dies. n2 has no room for the entry that would replace
// it, and its first request to the next leader is lost.
TEST(RepeatedWrite, IsAskedForIfOnlyAFormerLeaderHasAppendedIt) {
  testing::Cluster cluster({.node_ids = {"n1", "n2", "n3", "n4", "n5"}});
  cluster.Write("n2", "x", "0");
  cluster.AdvanceTime(200);
  cluster.Partition({{"n1", "n2"}, {"n3", "n4", "n5"}});
  const int64_t write = cluster.Send("n2", testing::Put("1"));
  cluster.AdvanceTime(10);
  cluster.disk("n2").free_bytes = 0;
  cluster.AdvanceTime(100);
  cluster.Kill("n1");
  ASSERT_TRUE(cluster.AdvanceUntil([&] { return !cluster.leader().empty(); }));
  int asked = 0;
  cluster.should_drop = [&](const PeerMessage& message) {
    const bool to_leader = message.header.to.id == cluster.leader();
    return to_leader && std::holds_alternative<PeerRequest>(message.body) && ++asked == 1;
  };
  cluster.Heal();
  ASSERT_TRUE(cluster.AdvanceUntil([&] { return cluster.FindReplyBody(write) != nullptr; }));
  EXPECT_NE(testing::CommitIndexOf(*cluster.FindReplyBody(write)), 0u);
  EXPECT_EQ(asked, 2);
}

// n1's disk acknowledges nothing and makes no room. Each copy of the request contains a value.
TEST_F(RepeatedQuestion, WriteWaitingForSpaceIsHeldOnce) {
  cluster_.disk("n1").reports_full = false;
  cluster_.disk("n1").free_bytes = 0;
  cluster_.AdvanceTime(200);
  const protocol::WriteId last = LastWriteOfN1();
  std::vector<raft::Payload> copies;
  for (int i = 0; i < kTimes; ++i) {
    copies.push_back(kv::EncodeCommand({{last.writer, last.seq + 1, 0, last.secret},
                                        protocol::Write{"x", std::string(4'096, '1')}}));
    AskN1(ForwardWrite{copies.back()});
  }
  int held = 0;
  for (const raft::Payload& copy : copies) held += copy.holders() > 1;
  EXPECT_EQ(held, 1);
}

// The disks of n2 and n3 are full, so the new leader cannot commit the first entry of its term.
TEST_F(RepeatedQuestion, AbandonedRequestIsDropped) {
  for (const char* node : {"n2", "n3"}) cluster_.disk(node).free_bytes = 0;
  cluster_.Restart("n1");
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.leader() == "n1"; }));
  for (int second = 0; second < 60; ++second) {
    for (int i = 0; i < 10; ++i) {
      cluster_.Send("n1", Get());
      cluster_.Send("n2", Get());
    }
    cluster_.AdvanceTime(1'000);
  }
  EXPECT_EQ(cluster_.leader(), "n1");
  EXPECT_LE(cluster_.node("n1").raft().pending_read_count(), 2u * 10u * 11u);
}

// n4 has no data. It hears first from a second cluster, which was forced by mistake. What that has
// committed says nothing about the cluster that n4 joins.
TEST_F(RepeatedQuestion, ReadIndexIsRequestedAgainInAnotherCluster) {
  cluster_.Join("n4");
  const raft::Header strangers{
      {"n2", Incarnation(99)}, cluster_.node("n4").raft().self(), ClusterId(0xdef)};
  const raft::LogPosition last{Term(1), Index(9)};
  const raft::AppendEntries heartbeat{Term(1), last, {}, last.index, 1, raft::BootId(5)};
  cluster_.Deliver("n4", PeerMessage{strangers, raft::Body(heartbeat)});
  std::vector<NodeId> asked;
  PeerRequest peer_request;
  cluster_.on_send = [&](const PeerMessage& message) {
    const auto* sent = std::get_if<PeerRequest>(&message.body);
    if (sent == nullptr || message.header.from.id != "n4") return;
    peer_request = *sent;
    asked.push_back(message.header.to.id);
  };
  const int64_t read = cluster_.Send("n4", Get());
  ASSERT_EQ(asked, std::vector<NodeId>{"n2"});
  cluster_.Deliver(
      "n4", PeerMessage{strangers, server::PeerReply{peer_request.boot_id, peer_request.number,
                                                     ReadIndexReply{Index(1)}}});
  protocol::ChangeMember joins;
  joins.node = "n4";
  cluster_.Ask("n1", WriteRequest{joins});
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(read) != nullptr; }));
  EXPECT_EQ(asked.back(), "n1");
  EXPECT_EQ(ValueOf(*cluster_.FindReplyBody(read)), "0");
}

}  // namespace
}  // namespace tidemark::server
