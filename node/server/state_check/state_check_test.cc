// Tests that nodes compare their states, and that a node whose state differs serves nothing.
#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "gtest/gtest.h"
#include "node/server/testing/cluster.h"
#include "node/server/testing/sessions.h"
#include "protocol/requests.h"

namespace tidemark::server {

using protocol::ReadRequest;
using protocol::Reason;
using protocol::RywReadRequest;
using protocol::WriteOk;
using protocol::WriteRequest;

namespace {

using testing::AsError;
using testing::Cluster;
using testing::ValueOf;

class StateChecks : public ::testing::Test {
 protected:
  StateChecks() : cluster_({}) {
    cluster_.Write("n1", "x", "0");
    for (int i = 0; i < 10; ++i) cluster_.Write("n1", "x", std::to_string(i));
    cluster_.AdvanceTime(2'500);
  }

  // Restarts the node with another value in the last write of x in its log.
  void Tamper(const char* node, const char* value) {
    cluster_.Kill(node);
    cluster_.disk(node).ForgeLastWrite(value);
    cluster_.Restart(node);
  }
  // Writes something and lets the nodes compare their states.
  void Compare() {
    for (int i = 0; i < 3; ++i) {
      cluster_.Send("n1", WriteRequest{protocol::Write{"y", std::to_string(i)}, {}});
      cluster_.AdvanceTime(1'500);
    }
  }
  std::string ReadAt(const char* node) { return ValueOf(cluster_.RywRead(node, "x", 0)); }
  bool Serves(const char* node) {
    return AsError(cluster_.RywRead(node, "x", 0)).reason != Reason::kStateDiverged;
  }

  Cluster cluster_;
};

TEST_F(StateChecks, PassOnEqualStates) {
  Compare();
  for (const char* node : {"n1", "n2", "n3"}) {
    EXPECT_TRUE(cluster_.node(node).is_state_trusted()) << node;
  }
}

TEST_F(StateChecks, PutAFollowerThatDiffersUnderQuarantine) {
  Tamper("n3", "666");
  Compare();
  EXPECT_FALSE(Serves("n3"));
  EXPECT_TRUE(cluster_.node("n3").raft().is_quarantined());
  EXPECT_TRUE(Serves("n1"));
  EXPECT_TRUE(Serves("n2"));
  EXPECT_EQ(AsError(cluster_.Read("n3", "x")).reason, Reason::kStateDiverged);
  EXPECT_EQ(AsError(cluster_.Write("n3", "x", "1")).reason, Reason::kStateDiverged);
  // The same is true after a restart.
  cluster_.Restart("n3");
  EXPECT_FALSE(Serves("n3"));
  // It never leads, and the others continue without it.
  cluster_.Kill(cluster_.leader());
  cluster_.AdvanceTime(5'000);
  EXPECT_FALSE(cluster_.node("n3").raft().is_leader());
}

TEST_F(StateChecks, CompareARestartedNodeInAnIdleCluster) {
  Tamper("n3", "666");
  cluster_.DeliverTogether("n1", {PeerConnected{{.node = cluster_.node("n3").raft().self()}}});
  cluster_.AdvanceTime(3'000);
  EXPECT_TRUE(cluster_.node("n3").raft().is_quarantined());
  EXPECT_TRUE(Serves("n2"));
}

TEST_F(StateChecks, MakeALeaderThatDiffersStepDown) {
  const std::string leader = cluster_.leader();
  // All nodes come back, and the one that differs leads again, because no other one can be heard.
  Tamper(leader.c_str(), "666");
  for (const char* node : {"n1", "n2", "n3"}) {
    if (node != leader) cluster_.Restart(node);
  }
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return !cluster_.leader().empty(); }));
  Compare();
  EXPECT_TRUE(cluster_.node(leader).raft().is_quarantined());
  EXPECT_FALSE(cluster_.node(leader).raft().is_leader());
  EXPECT_NE(cluster_.leader(), leader);
  EXPECT_NE(ValueOf(cluster_.Read(cluster_.leader(), "x")), "666");
}

TEST_F(StateChecks, StopAllWhereNoMajorityAgrees) {
  Tamper("n2", "666");
  Tamper("n3", "777");
  Compare();
  for (const char* node : {"n1", "n2", "n3"}) EXPECT_FALSE(Serves(node)) << node;
}

// Two nodes differ while the third one is down, so either may be wrong.
TEST_F(StateChecks, StopTwoThatDifferUntilAThirdDecides) {
  cluster_.Kill("n2");
  Tamper("n3", "666");
  Compare();
  EXPECT_FALSE(Serves("n1"));
  EXPECT_FALSE(Serves("n3"));
  cluster_.Restart("n2");
  cluster_.AdvanceTime(10'000);
  EXPECT_TRUE(Serves("n1"));
  EXPECT_TRUE(Serves("n2"));
  EXPECT_FALSE(Serves("n3"));
}

// Messages arrive late and twice. An answer for a finished round must not begin it again, or copies
// are answered by more copies.
TEST_F(StateChecks, IgnoreMessagesOfFinishedRounds) {
  std::optional<PeerMessage> early;
  cluster_.on_send = [&](const PeerMessage& message) {
    if (!early && std::holds_alternative<StateHash>(message.body)) early = message;
  };
  for (int i = 0; i < 7; ++i) Compare();
  ASSERT_TRUE(early);
  int64_t output = 0;
  cluster_.on_send = [&](const PeerMessage& message) {
    output += std::holds_alternative<StateHash>(message.body);
  };
  cluster_.Deliver(early->header.to.id, *early);
  cluster_.AdvanceTime(10);
  EXPECT_EQ(output, 0);
}

TEST_F(StateChecks, DivergedNodeDoesNotServeWaitingReads) {
  Tamper("n3", "666");
  // Reads wait at n3 for an index that does not exist yet, when n3 finds out that its state is
  // wrong.
  const uint64_t ahead = cluster_.node("n1").applied_index().value() + 3;
  const int64_t read =
      cluster_.Send("n3", RywReadRequest{"x", Index(ahead), true, Duration::Millis(60'000)});
  Compare();
  ASSERT_NE(cluster_.FindReplyBody(read), nullptr);
  EXPECT_NE(ValueOf(*cluster_.FindReplyBody(read)), "666");
}

// n3 is under quarantine when n2 fails. n1 and n3 are a quorum for the log, and n1's state is
// right.
TEST_F(StateChecks, ClusterServesWithOneNodeQuarantinedAndOneDown) {
  Tamper("n3", "666");
  Compare();
  ASSERT_TRUE(cluster_.node("n3").raft().is_quarantined());
  cluster_.Kill("n2");
  for (int i = 0; i < 3; ++i) {
    EXPECT_TRUE(std::holds_alternative<WriteOk>(cluster_.Write("n1", "z", "1"))) << i;
    EXPECT_EQ(ValueOf(cluster_.Read("n1", "z")), "1") << i;
    cluster_.AdvanceTime(10'000);
  }
  // n1 has forgotten that n3's state was wrong, and n3 does not say it.
  cluster_.Restart("n1");
  EXPECT_TRUE(std::holds_alternative<WriteOk>(cluster_.Write("n1", "z", "2")));
  cluster_.AdvanceTime(10'000);
  EXPECT_EQ(ValueOf(cluster_.Read("n1", "z")), "2");
}

TEST_F(StateChecks, QuarantinedNodeSendsNoHashes) {
  Tamper("n3", "666");
  Compare();
  int64_t output = 0;
  cluster_.on_send = [&](const PeerMessage& message) {
    output += message.header.from.id == "n3" && std::holds_alternative<StateHash>(message.body);
  };
  Compare();
  cluster_.Restart("n3");
  Compare();
  EXPECT_EQ(output, 0);
}

// n5's state differs. The leader does not hear that, and sees a majority. Another node hears it,
// but not the majority. Then nothing is written any more.
TEST(StateChecksOfFive, SuspendedFollowerRecoversInAnIdleCluster) {
  Cluster cluster({.node_ids = {"n1", "n2", "n3", "n4", "n5"}});
  for (int i = 0; i < 10; ++i) cluster.Write("n1", "x", std::to_string(i));
  cluster.AdvanceTime(2'500);
  const std::string leader = cluster.leader();
  ASSERT_NE(leader, "n5");
  const std::string doubter = leader == "n1" ? "n2" : "n1";
  cluster.Kill("n5");
  cluster.disk("n5").ForgeLastWrite("666");
  cluster.Restart("n5");
  cluster.should_drop = [&](const PeerMessage& message) {
    const std::string& from = message.header.from.id;
    const std::string& to = message.header.to.id;
    const bool lost = from == "n5" ? to == leader : to == doubter && from != leader;
    return lost && std::holds_alternative<StateHash>(message.body);
  };
  cluster.Write(leader, "y", "1");
  ASSERT_TRUE(cluster.AdvanceUntil([&] { return !cluster.node(doubter).is_state_trusted(); }));
  ASSERT_TRUE(cluster.node(leader).is_state_trusted());
  cluster.should_drop = nullptr;
  EXPECT_TRUE(
      cluster.AdvanceUntil([&] { return cluster.node(doubter).is_state_trusted(); }, 5'000));
}

// A leader whose peers' hashes come from the test.
class TestifiedStateChecks : public StateChecks {
 protected:
  TestifiedStateChecks() {
    leader_ = cluster_.leader();
    for (const char* node : {"n1", "n2", "n3"}) {
      if (node != leader_) (right_.empty() ? right_ : odd_) = node;
    }
    cluster_.should_drop = [](const PeerMessage& message) {
      return std::holds_alternative<StateHash>(message.body);
    };
    cluster_.on_send = [this](const PeerMessage& message) {
      const auto* reported = std::get_if<StateHash>(&message.body);
      if (reported != nullptr && message.header.from.id == leader_) named_ = *reported;
    };
    Name();
  }

  // Writes something, and waits until the leader compares states after it.
  void Name() {
    const Index before = named_.index;
    cluster_.Send(right_, WriteRequest{protocol::Write{"y", "1"}, {}});
    ASSERT_TRUE(cluster_.AdvanceUntil([&] { return named_.index > before; }));
  }
  // Sends the leader a hash in the name of `node`, for the last index or another one.
  void Say(const std::string& node, uint64_t hash, Index index = {}) {
    SayAs({node, cluster_.disk(node).incarnation()}, hash, index);
  }
  void SayAs(const Member& member, uint64_t hash, Index index = {}) {
    const raft::Raft& raft = cluster_.node(leader_).raft();
    const raft::Header header{member, raft.self(), raft.cluster()};
    cluster_.Deliver(leader_, {header, StateHash{index ? index : named_.index, hash}});
  }
  bool Sound() const { return cluster_.node(leader_).is_state_trusted(); }

  std::string leader_;
  std::string right_;
  std::string odd_;
  StateHash named_;
};

// In each round, the wrong hash arrives first.
TEST_F(TestifiedStateChecks, DoNotDependOnTheOrderOfHashes) {
  for (int round = 0; round < 3; ++round) {
    const int64_t read = cluster_.Send(leader_, ReadRequest{"x"});
    Say(odd_, 0xbad);
    EXPECT_TRUE(Sound()) << round;
    Say(right_, named_.hash);
    EXPECT_TRUE(Sound()) << round;
    cluster_.AdvanceTime(10);
    ASSERT_NE(cluster_.FindReplyBody(read), nullptr);
    EXPECT_EQ(ValueOf(*cluster_.FindReplyBody(read)), "9");
    Name();
  }
}

TEST_F(TestifiedStateChecks, IgnoreAnOutvotedNode) {
  Say(odd_, 0xbad);
  Say(right_, named_.hash);
  Name();
  // The other peer is silent from now on.
  for (int i = 0; i < 20; ++i) {
    Say(odd_, 0xbad);
    cluster_.AdvanceTime(500);
    ASSERT_TRUE(Sound()) << i;
  }
}

TEST_F(TestifiedStateChecks, SuspendServiceIfAMismatchStaysUnresolved) {
  Say(odd_, 0xbad);
  cluster_.AdvanceTime(1'900);
  EXPECT_TRUE(Sound());
  cluster_.AdvanceTime(200);
  EXPECT_FALSE(Sound());
  Say(right_, named_.hash);
  EXPECT_TRUE(Sound());
  cluster_.AdvanceTime(10'000);
  EXPECT_TRUE(Sound());
}

TEST_F(TestifiedStateChecks, SuspendServiceImmediatelyIfNoMajorityIsPossible) {
  Say(odd_, 0xbad);
  Say(right_, 0xbed);
  EXPECT_FALSE(Sound());
}

// The node whose hash differs is right. One of the others came back empty, so the two equal hashes
// are not a majority.
TEST_F(TestifiedStateChecks, IgnoreUnlistedIncarnations) {
  Say(right_, 0xbad);
  SayAs({odd_, Incarnation(0x99)}, 0xbad);
  EXPECT_FALSE(cluster_.node(leader_).raft().is_quarantined());
  Say(odd_, 0xbad);
  EXPECT_TRUE(cluster_.node(leader_).raft().is_quarantined());
}

// An older round does not let a node serve again.
TEST_F(TestifiedStateChecks, OlderRoundDoesNotResumeService) {
  const StateHash before = named_;
  Name();
  Say(odd_, 0xbad);
  Say(right_, 0xbed);
  Say(right_, before.hash, before.index);
  EXPECT_FALSE(Sound());
}

// One peer sends hashes for many indexes that do not exist, and each peer is still heard.
TEST_F(TestifiedStateChecks, DetectDivergenceAfterAFloodOfFutureHashes) {
  for (uint64_t i = 0; i < 1'000; ++i) Say(odd_, 0xbad, Index((uint64_t{1} << 53) - 1 - i));
  Name();
  Say(odd_, 0xbad);
  Say(right_, 0xbad);
  EXPECT_TRUE(cluster_.node(leader_).raft().is_quarantined());
}

TEST_F(TestifiedStateChecks, AreAnsweredAfterAFloodOfFutureHashes) {
  std::string follower = right_;
  int64_t output = 0;
  cluster_.should_drop = nullptr;
  const raft::Raft& raft = cluster_.node(leader_).raft();
  const raft::Header header{{odd_, cluster_.disk(odd_).incarnation()},
                            {follower, cluster_.disk(follower).incarnation()},
                            raft.cluster()};
  cluster_.Deliver(follower, {header, StateHash{Index((uint64_t{1} << 53) - 1), 0xbad}});
  cluster_.on_send = [&](const PeerMessage& message) {
    output += message.header.from.id == follower && std::holds_alternative<StateHash>(message.body);
  };
  cluster_.Send(leader_, WriteRequest{protocol::Write{"y", "2"}, {}});
  cluster_.AdvanceTime(1'500);
  EXPECT_GT(output, 0);
}

TEST_F(TestifiedStateChecks, AreAnsweredThousandsOfEntriesLater) {
  const StateHash asked = named_;
  for (int i = 0; i < 8'000; ++i) {
    cluster_.Send(leader_, WriteRequest{protocol::Write{"y", "2"}, {}});
  }
  const Index last(asked.index.value() + 8'000);
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.node(right_).applied_index() >= last; }));
  std::optional<uint64_t> output;
  cluster_.on_send = [&](const PeerMessage& message) {
    const auto* reported = std::get_if<StateHash>(&message.body);
    if (reported != nullptr && reported->index == asked.index) output = reported->hash;
  };
  const raft::Raft& raft = cluster_.node(leader_).raft();
  const Member follower{right_, cluster_.disk(right_).incarnation()};
  cluster_.Deliver(right_, {{raft.self(), follower, raft.cluster()}, asked});
  EXPECT_EQ(output, asked.hash);
}

// The registration of the node's own writer is applied while it serves nothing.
TEST_F(TestifiedStateChecks, WriterOpensWhileServiceIsSuspended) {
  // Another node leads. It has not written anything yet, so it has no writer.
  const std::string former = leader_;
  cluster_.Kill(former);
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return !cluster_.leader().empty(); }));
  cluster_.Restart(former);
  leader_ = cluster_.leader();
  (leader_ == right_ ? right_ : odd_) = former;
  named_ = {};
  Name();
  const int64_t refused = cluster_.Send(leader_, WriteRequest{protocol::Write{"x", "a"}, {}});
  Say(odd_, 0xbad);
  Say(right_, 0xbed);
  ASSERT_NE(cluster_.FindReplyBody(refused), nullptr);
  EXPECT_EQ(AsError(*cluster_.FindReplyBody(refused)).reason, Reason::kStateDiverged);
  cluster_.AdvanceTime(100);
  Say(right_, named_.hash);
  ASSERT_TRUE(Sound());
  EXPECT_TRUE(std::holds_alternative<WriteOk>(cluster_.Write(leader_, "x", "b")));
  EXPECT_EQ(ValueOf(cluster_.Read(leader_, "x")), "b");
}

}  // namespace
}  // namespace tidemark::server
