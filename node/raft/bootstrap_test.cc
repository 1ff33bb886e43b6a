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
  node->Do([](Raft* raft, Time now) { raft->Bootstrap(now); });
}

Events Awaits(std::vector<NodeId> silent, std::vector<NodeId> refusing) {
  return {AwaitsBootstrap{kThree, std::move(silent), std::move(refusing), "n1"}};
}

TEST(NotBootstrapped, FounderReportsSilentPeersAfterASecond) {
  NodeUnderTest n1(0, {});
  EXPECT_THAT(n1.raft().bootstrap_awaits(), IsEmpty());
  Ask(&n1);
  n1.Persist();
  EXPECT_THAT(n1.raft().bootstrap_awaits(), ElementsAre("n2", "n3"));
  n1.Hear(kN2, Vote{Term(1), ElectionKind::kBootstrap, Term(1), true}, ClusterId());
  n1.Advance(999);
  Ask(&n1);
  EXPECT_EQ(n1.events(), Events{});
  EXPECT_THAT(n1.raft().bootstrap_awaits(), ElementsAre("n3"));
  n1.Advance(1);
  Ask(&n1);
  EXPECT_EQ(n1.events(), Awaits({"n3"}, {}));
  // Not with each attempt.
  n1.Advance(250);
  Ask(&n1);
  EXPECT_EQ(n1.events(), Events{});
  n1.Advance(60'000);
  Ask(&n1);
  EXPECT_EQ(n1.events(), Awaits({"n3"}, {}));
  n1.Hear(kN3, Vote{Term(1), ElectionKind::kBootstrap, Term(1), true}, ClusterId());
  EXPECT_TRUE(n1.raft().leads());
  EXPECT_THAT(n1.raft().bootstrap_awaits(), IsEmpty());
}

TEST(NotBootstrapped, FounderReportsPeersThatRefuse) {
  NodeUnderTest n1(0, {});
  Ask(&n1);
  n1.Persist();
  n1.Hear(kN2, Vote{Term(1), ElectionKind::kBootstrap, Term(1), false}, ClusterId());
  n1.Hear(kN3, Vote{Term(1), ElectionKind::kBootstrap, Term(1), true}, ClusterId());
  n1.Advance(1'000);
  Ask(&n1);
  EXPECT_EQ(n1.events(), Awaits({}, {"n2"}));
  EXPECT_THAT(n1.raft().bootstrap_awaits(), ElementsAre("n2"));
}

TEST(NotBootstrapped, OtherNodesAwaitTheFounderUntilTheyVote) {
  NodeUnderTest n2(Restored{}, Options(), kN2);
  Ask(&n2);
  n2.Advance(1'000);
  Ask(&n2);
  EXPECT_EQ(n2.events(), Awaits({"n1"}, {}));
  EXPECT_THAT(n2.raft().bootstrap_awaits(), ElementsAre("n1"));
  n2.Hear(kN1, RequestBootstrap{Term(1), kThree}, ClusterId());
  EXPECT_THAT(n2.raft().bootstrap_awaits(), IsEmpty());
  n2.Advance(60'000);
  Ask(&n2);
  EXPECT_EQ(n2.events(), Awaits({}, {}));
}

// A member that has lost its data is sent a snapshot. Its cluster exists.
TEST(NotBootstrapped, ANodeThatFollowsALeaderAwaitsNobody) {
  NodeUnderTest n2(Restored{}, Options(), kN2);
  Ask(&n2);
  EXPECT_THAT(n2.raft().bootstrap_awaits(), ElementsAre("n1"));
  n2.Hear(kN1, Append(2, At(1, 1'509), {}));
  n2.events();
  EXPECT_THAT(n2.raft().bootstrap_awaits(), IsEmpty());
  for (int i = 0; i < 30; ++i) {
    n2.Advance(100);
    n2.Hear(kN1, Append(2, At(1, 1'509), {}));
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
    n1_.Forget();
  }
  void Agrees(const Member& voter) {
    n1_.Hear(voter, Vote{Term(1), ElectionKind::kBootstrap, Term(1), true}, ClusterId());
  }
  void ExpectLeadsWith(const Member& voter) {
    ASSERT_TRUE(n1_.raft().leads());
    EXPECT_TRUE(n1_.raft().log().configuration()->Names(voter));
  }

  NodeUnderTest n1_;
};

// n2 is emptied and started again before n3 is started for the first time.
TEST_F(Founder, AsksANodeAgainThatWasEmptied) {
  Agrees(kN2);
  EXPECT_THAT(n1_.raft().bootstrap_awaits(), ElementsAre("n3"));
  n1_.Hear(kEmptiedN2, BootstrapWanted{kThree}, ClusterId());
  EXPECT_EQ(n1_.Count<RequestBootstrap>(), 2u) << "to n2 and n3";
  EXPECT_THAT(n1_.raft().bootstrap_awaits(), ElementsAre("n2", "n3"));
  Agrees(kN3);
  EXPECT_FALSE(n1_.raft().leads()) << "the n2 that has voted does not exist any more";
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
  n1_.Do([](Raft* raft, Time) { raft->Disconnected("n2"); });
  Agrees(kN3);
  EXPECT_FALSE(n1_.raft().leads());
  Ask(&n1_);
  EXPECT_EQ(n1_.Count<RequestBootstrap>(), 1u);
  Agrees(kN2);
  ExpectLeadsWith(kN2);
}

// n2 votes, receives entry 1, and receives the request again.
TEST(NotBootstrapped, RepeatedRequestIsNotMistakenForAWipedMember) {
  NodeUnderTest n2(Restored{}, Options(), kN2);
  n2.Hear(kN1, RequestBootstrap{Term(1), kThree}, ClusterId());
  n2.Persist();
  n2.Hear(kN1, Append(1, {}, {Bootstrap()}));
  n2.Persist();
  n2.Hear(kN1, RequestBootstrap{Term(1), kThree}, ClusterId());
  EXPECT_EQ(n2.events(), Events{});
  n2.Hear({"n1", Incarnation(99)}, RequestBootstrap{Term(1), kThree}, ClusterId());
  EXPECT_EQ(n2.events(), Events{EmptiedFounder{"n1"}});
}

// No node creates such a log. A broken peer sends one, and then the request.
TEST(NotBootstrapped, NodeWithALogButNoConfigurationRefusesToBootstrap) {
  NodeUnderTest n2(Restored{}, Options(), kN2);
  n2.Hear(kN1, Append(1, {}, {Noop(1, 1)}));
  n2.Persist();
  ASSERT_EQ(n2.raft().log().configuration(), nullptr);
  n2.Hear(kN1, RequestBootstrap{Term(2), kThree}, ClusterId());
  EXPECT_TRUE(n2.last().send_durable.empty() ||
              !std::get<Vote>(n2.last().send_durable.back().body).granted);
  EXPECT_EQ(n2.events(), Events{EmptiedFounder{"n1"}});
}

// --- Options::may_bootstrap ----------------------------------------------------------------------

TEST(MayNotBootstrap, AsksNobodyAndVotesForNobody) {
  Options options;
  options.may_bootstrap = false;
  NodeUnderTest n2(Restored{}, options, kN2);
  Ask(&n2);
  EXPECT_EQ(n2.said(), 0u);
  n2.Hear(kN1, RequestBootstrap{Term(1), kThree}, ClusterId());
  ASSERT_EQ(n2.last().send_durable.size(), 1u);
  EXPECT_FALSE(std::get<Vote>(n2.last().send_durable[0].body).granted);
}

TEST(MayNotBootstrap, JoinsACluster) {
  Options options;
  options.may_bootstrap = false;
  NodeUnderTest n2(Restored{}, options, kN2);
  n2.Hear(kN1, Append(1, {}, {Bootstrap()}));
  EXPECT_EQ(n2.raft().leader(), "n1");
  EXPECT_EQ(n2.raft().log().last_index(), Index(1));
}

// --- Options::silent_until_contacted -------------------------------------------------------------

TEST(Reticent, SendsNothingToAPeerUntilContacted) {
  Options options;
  options.silent_until_contacted = true;
  NodeUnderTest n2(Restored{}, options, kN2);
  Ask(&n2);
  EXPECT_EQ(n2.said(), 0u);
  n2.Hear(kN1, RequestBootstrap{Term(1), kThree}, ClusterId());
  n2.Forget();
  Ask(&n2);
  EXPECT_EQ(n2.Count<BootstrapWanted>(), 1u);
}

TEST(Reticent, CampaignsIfItHasALog) {
  Options options;
  options.silent_until_contacted = true;
  NodeUnderTest n2(Restored{{Term(1), {}}, {}, {}, {Bootstrap()}}, options, kN2);
  n2.Advance(1'000);
  EXPECT_EQ(n2.Count<RequestVote>(), 2u) << "all were killed: nobody else begins";
}

}  // namespace
}  // namespace tidemark::raft
