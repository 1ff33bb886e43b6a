// A bootstrap that does not succeed reports why.
#include <cstdint>
#include <utility>
#include <variant>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/raft/messages.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::raft {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

const std::vector<NodeId> kThree = {"n1", "n2", "n3"};
const Member kEmptiedN2{"n2", Incarnation(99)};

void Ask(NodeUnderTest* node) {
  node->Perform([](Raft* raft, Time now) { raft->Bootstrap(now); });
}

Events Awaits(std::vector<NodeId> silent, std::vector<NodeId> refusing) {
  return {WaitingForBootstrap{kThree, std::move(silent), std::move(refusing), "n1"}};
}

TEST(NotBootstrapped, FounderReportsSilentPeersAfterASecond) {
  NodeUnderTest n1(0, {});
  EXPECT_THAT(n1.raft().bootstrap_awaited_nodes(), IsEmpty());
  Ask(&n1);
  n1.Persist();
  EXPECT_THAT(n1.raft().bootstrap_awaited_nodes(), ElementsAre("n2", "n3"));
  n1.Receive(kN2, Vote{Term(1), ElectionKind::kBootstrap, Term(1), true}, ClusterId());
  n1.AdvanceTime(999);
  Ask(&n1);
  EXPECT_EQ(n1.events(), Events{});
  EXPECT_THAT(n1.raft().bootstrap_awaited_nodes(), ElementsAre("n3"));
  n1.AdvanceTime(1);
  Ask(&n1);
  EXPECT_EQ(n1.events(), Awaits({"n3"}, {}));
  // Not with each attempt.
  n1.AdvanceTime(250);
  Ask(&n1);
  EXPECT_EQ(n1.events(), Events{});
  n1.AdvanceTime(60'000);
  Ask(&n1);
  EXPECT_EQ(n1.events(), Awaits({"n3"}, {}));
  n1.Receive(kN3, Vote{Term(1), ElectionKind::kBootstrap, Term(1), true}, ClusterId());
  EXPECT_TRUE(n1.raft().is_leader());
  EXPECT_THAT(n1.raft().bootstrap_awaited_nodes(), IsEmpty());
}

TEST(NotBootstrapped, FounderReportsPeersThatRefuse) {
  NodeUnderTest n1(0, {});
  Ask(&n1);
  n1.Persist();
  n1.Receive(kN2, Vote{Term(1), ElectionKind::kBootstrap, Term(1), false}, ClusterId());
  n1.Receive(kN3, Vote{Term(1), ElectionKind::kBootstrap, Term(1), true}, ClusterId());
  n1.AdvanceTime(1'000);
  Ask(&n1);
  EXPECT_EQ(n1.events(), Awaits({}, {"n2"}));
  EXPECT_THAT(n1.raft().bootstrap_awaited_nodes(), ElementsAre("n2"));
}

TEST(NotBootstrapped, OtherNodesAwaitTheFounderUntilTheyVote) {
  NodeUnderTest n2(RestoredState{}, Options(), kN2);
  Ask(&n2);
  n2.AdvanceTime(1'000);
  Ask(&n2);
  EXPECT_EQ(n2.events(), Awaits({"n1"}, {}));
  EXPECT_THAT(n2.raft().bootstrap_awaited_nodes(), ElementsAre("n1"));
  n2.Receive(kN1, RequestBootstrap{Term(1), kThree}, ClusterId());
  EXPECT_THAT(n2.raft().bootstrap_awaited_nodes(), IsEmpty());
  n2.AdvanceTime(60'000);
  Ask(&n2);
  EXPECT_EQ(n2.events(), Awaits({}, {}));
}

// A member that has lost its data is sent a snapshot. Its cluster exists.
TEST(NotBootstrapped, ANodeThatFollowsALeaderAwaitsNobody) {
  NodeUnderTest n2(RestoredState{}, Options(), kN2);
  Ask(&n2);
  EXPECT_THAT(n2.raft().bootstrap_awaited_nodes(), ElementsAre("n1"));
  n2.Receive(kN1, MakeAppendEntries(2, At(1, 1'509), {}));
  n2.events();
  EXPECT_THAT(n2.raft().bootstrap_awaited_nodes(), IsEmpty());
  for (int i = 0; i < 30; ++i) {
    n2.AdvanceTime(100);
    n2.Receive(kN1, MakeAppendEntries(2, At(1, 1'509), {}));
    Ask(&n2);
    EXPECT_EQ(n2.events(), Events{});
  }
}

// n1 has asked the others to bootstrap a cluster.
class Founder : public testing::Test {
 protected:
  Founder() : n1_(0, {}) {
    Ask(&n1_);
    n1_.Persist();
    n1_.ClearMessages();
  }
  void Agrees(const Member& voter) {
    n1_.Receive(voter, Vote{Term(1), ElectionKind::kBootstrap, Term(1), true}, ClusterId());
  }
  void ExpectLeadsWith(const Member& voter) {
    ASSERT_TRUE(n1_.raft().is_leader());
    EXPECT_TRUE(n1_.raft().log().configuration()->Contains(voter));
  }

  NodeUnderTest n1_;
};

// n2 is emptied and started again before n3 is started for the first time.
TEST_F(Founder, AsksANodeAgainThatWasEmptied) {
  Agrees(kN2);
  EXPECT_THAT(n1_.raft().bootstrap_awaited_nodes(), ElementsAre("n3"));
  n1_.Receive(kEmptiedN2, BootstrapWanted{kThree}, ClusterId());
  EXPECT_EQ(n1_.CountMessages<RequestBootstrap>(), 2u) << "to n2 and n3";
  EXPECT_THAT(n1_.raft().bootstrap_awaited_nodes(), ElementsAre("n2", "n3"));
  Agrees(kN3);
  EXPECT_FALSE(n1_.raft().is_leader()) << "the n2 that has voted does not exist any more";
  Agrees(kEmptiedN2);
  ExpectLeadsWith(kEmptiedN2);
}

// The first request names no incarnation, so a copy of it is for the emptied n2, too.
TEST_F(Founder, CountsOneVoteOfEachName) {
  Agrees(kN2);
  Agrees(kEmptiedN2);
  Agrees(kN3);
  ExpectLeadsWith(kEmptiedN2);
}

// n2 was stopped and may come back without its data.
TEST_F(Founder, AsksANodeAgainThatWasDisconnected) {
  Agrees(kN2);
  n1_.Perform([](Raft* raft, Time) { raft->OnPeerDisconnected("n2"); });
  Agrees(kN3);
  EXPECT_FALSE(n1_.raft().is_leader());
  Ask(&n1_);
  EXPECT_EQ(n1_.CountMessages<RequestBootstrap>(), 1u);
  Agrees(kN2);
  ExpectLeadsWith(kN2);
}

// n2 votes, receives entry 1, and receives the request again.
TEST(NotBootstrapped, RepeatedRequestIsNotMistakenForAWipedMember) {
  NodeUnderTest n2(RestoredState{}, Options(), kN2);
  n2.Receive(kN1, RequestBootstrap{Term(1), kThree}, ClusterId());
  n2.Persist();
  n2.Receive(kN1, MakeAppendEntries(1, {}, {BootstrapEntry()}));
  n2.Persist();
  n2.Receive(kN1, RequestBootstrap{Term(1), kThree}, ClusterId());
  EXPECT_EQ(n2.events(), Events{});
  n2.Receive({"n1", Incarnation(99)}, RequestBootstrap{Term(1), kThree}, ClusterId());
  EXPECT_EQ(n2.events(), Events{BootstrapRequestRefused{"n1"}});
}

// No node creates such a log. A broken peer sends one, and then the request.
TEST(NotBootstrapped, NodeWithALogButNoConfigurationRefusesToBootstrap) {
  NodeUnderTest n2(RestoredState{}, Options(), kN2);
  n2.Receive(kN1, MakeAppendEntries(1, {}, {NoOpEntry(1, 1)}));
  n2.Persist();
  ASSERT_EQ(n2.raft().log().configuration(), nullptr);
  n2.Receive(kN1, RequestBootstrap{Term(2), kThree}, ClusterId());
  EXPECT_TRUE(n2.last_ready().durable_messages.empty() ||
              !std::get<Vote>(n2.last_ready().durable_messages.back().body).granted);
  EXPECT_EQ(n2.events(), Events{BootstrapRequestRefused{"n1"}});
}

// --- Options::may_bootstrap ----------------------------------------------------------------------

TEST(MayNotBootstrap, AsksNobodyAndVotesForNobody) {
  Options options;
  options.may_bootstrap = false;
  NodeUnderTest n2(RestoredState{}, options, kN2);
  Ask(&n2);
  EXPECT_EQ(n2.message_count(), 0u);
  n2.Receive(kN1, RequestBootstrap{Term(1), kThree}, ClusterId());
  ASSERT_EQ(n2.last_ready().durable_messages.size(), 1u);
  EXPECT_FALSE(std::get<Vote>(n2.last_ready().durable_messages[0].body).granted);
}

TEST(MayNotBootstrap, JoinsACluster) {
  Options options;
  options.may_bootstrap = false;
  NodeUnderTest n2(RestoredState{}, options, kN2);
  n2.Receive(kN1, MakeAppendEntries(1, {}, {BootstrapEntry()}));
  EXPECT_EQ(n2.raft().leader(), "n1");
  EXPECT_EQ(n2.raft().log().last_index(), Index(1));
}

// --- Options::silent_until_contacted -------------------------------------------------------------

TEST(Reticent, SendsNothingToAPeerUntilContacted) {
  Options options;
  options.silent_until_contacted = true;
  NodeUnderTest n2(RestoredState{}, options, kN2);
  Ask(&n2);
  EXPECT_EQ(n2.message_count(), 0u);
  n2.Receive(kN1, RequestBootstrap{Term(1), kThree}, ClusterId());
  n2.ClearMessages();
  Ask(&n2);
  EXPECT_EQ(n2.CountMessages<BootstrapWanted>(), 1u);
}

TEST(Reticent, CampaignsIfItHasALog) {
  Options options;
  options.silent_until_contacted = true;
  NodeUnderTest n2(RestoredState{{Term(1), {}}, {}, {}, {BootstrapEntry()}}, options, kN2);
  n2.AdvanceTime(1'000);
  EXPECT_EQ(n2.CountMessages<RequestVote>(), 2u) << "all were killed: nobody else begins";
}

}  // namespace
}  // namespace tidemark::raft
