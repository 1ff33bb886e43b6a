// Which terms a node believes, and what becomes of a node whose term nobody believes
// (docs/internals/consensus.md, terms). One node, n1, is real.
#include "node/raft/terms.h"

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/raft/testing/node_under_test.h"
#include "node/raft/testing/snapshots.h"

namespace tidemark::raft {
namespace {

constexpr ClusterId kNone;
constexpr ClusterId kOther(0xdef);
const Member kStrangerAsN2{"n2", Incarnation(99)};
constexpr Term kTooHigh = Term((uint64_t{1} << 53) - (uint64_t{1} << 32) + 1);

AppendEntries Heartbeat(Term term) { return {term, At(1, 1), {}, Index(1), 1, BootId(0x2fe)}; }

// One message of each kind that has a term.
std::vector<Body> AllOf(Term term) {
  const RoundEcho echo{kBootId, term, 1};
  return {RequestVote{ElectionKind::kPreVote, term, At(1, 1)},
          RequestVote{ElectionKind::kElection, term, At(1, 1)},
          RequestBootstrap{term, {"n1", "n2", "n3"}},
          Vote{term, ElectionKind::kPreVote, Term(2), false},
          Vote{term, ElectionKind::kElection, Term(2), true},
          Heartbeat(term),
          AppendReply{term, echo, AppendAccepted{Index(1)}},
          InstallSnapshot{term, 1, {MakeSnapshot(2, 9), 0, ""}, BootId(0x2fe)},
          InstallReply{term, {kBootId, term, 1}, At(2, 9), 100, 7, 0, 0},
          NewerTerm{term},
          UnlistedNotice{term},
          TimeoutNow{term, At(1, 1)}};
}

// --- Terms that are too high --------------------------------------------------------------------

TEST(HighestTerm, IsAcceptedButHigherTermsAreNot) {
  for (const Body& body : AllOf(kTooHigh)) {
    NodeUnderTest node(kTooHigh.value() - 10, {BootstrapEntry()});
    node.Receive(kN2, body);
    EXPECT_EQ(node.raft().term(), Term(kTooHigh.value() - 10)) << body.index();
    EXPECT_TRUE(node.last_ready().records.empty()) << body.index();
    EXPECT_EQ(node.message_count(), 0u) << body.index();
    EXPECT_EQ(node.events().size(), 1u) << body.index();
  }
  NodeUnderTest node(kTooHigh.value() - 10, {BootstrapEntry()});
  node.Receive(kN2, Heartbeat(Term(kTooHigh.value() - 1)));
  EXPECT_EQ(node.raft().term(), kMaxTerm);
}

TEST(HighestTerm, AlsoLimitsAnEmptyNode) {
  NodeUnderTest node(0, {});
  node.Receive(kN2, Heartbeat(kTooHigh));
  EXPECT_EQ(node.raft().term(), Term());
}

TEST(HighestTerm, ExcessIsReportedOnce) {
  NodeUnderTest node(1, {BootstrapEntry()});
  node.Receive(kN2, NewerTerm{kTooHigh});
  EXPECT_EQ(node.events().size(), 1u);
  node.Receive(kN2, NewerTerm{kTooHigh});
  EXPECT_TRUE(node.events().empty());
}

TEST(HighestTerm, IsTheLastTermWithAnElection) {
  NodeUnderTest node(kMaxTerm.value(), {BootstrapEntry()});
  EXPECT_FALSE(node.events().empty());
  node.AdvanceTime(10'000);
  EXPECT_EQ(node.message_count(), 0u);
  NodeUnderTest before(kMaxTerm.value() - 1, {BootstrapEntry()});
  before.AdvanceTime(10'000);
  EXPECT_EQ(before.CountMessages<RequestVote>(), 2u);
}

TEST(HighestTerm, HigherStoredTermIsReportedAtStartup) {
  NodeUnderTest node(uint64_t{1} << 62, {BootstrapEntry()});
  EXPECT_EQ(node.events().size(), 1u);
  node.AdvanceTime(10'000);
  node.Receive(kN2, Heartbeat(Term(3)));
  EXPECT_EQ(node.CountMessages<RequestVote>(), 0u);
  EXPECT_EQ(node.raft().leader(), "");
}

TEST(HighestTerm, BootstrapsNothing) {
  NodeUnderTest node(kMaxTerm.value(), {});
  node.Perform([](Raft* raft, Time now) { raft->Bootstrap(now); });
  EXPECT_EQ(node.message_count(), 0u);
  EXPECT_EQ(node.raft().term(), kMaxTerm);
}

constexpr uint64_t kFar = uint64_t{1} << 32;

TEST(FarTerm, IsIgnoredByANodeWithALog) {
  for (const Body& body : AllOf(Term(kFar + 2))) {
    NodeUnderTest node(1, {BootstrapEntry()});
    node.Receive(kN2, body);
    EXPECT_EQ(node.raft().term(), Term(1)) << body.index();
    EXPECT_EQ(node.message_count(), 0u) << body.index();
    EXPECT_EQ(node.events().size(), 1u) << body.index();
  }
  NodeUnderTest node(1, {BootstrapEntry()});
  node.Receive(kN2, Heartbeat(Term(kFar + 1)));
  EXPECT_EQ(node.raft().term(), Term(kFar + 1));
}

TEST(FarTerm, EmptyNodeAcceptsItOnlyFromALeader) {
  NodeUnderTest node(0, {});
  node.Receive(kN2, RequestVote{ElectionKind::kElection, Term(kFar + 1), At(1, 1)});
  EXPECT_EQ(node.raft().term(), Term());
  node.Receive(kN2, Heartbeat(Term(kFar + 1)));
  EXPECT_EQ(node.raft().term(), Term(kFar + 1));
}

// --- Terms of senders that name no cluster ------------------------------------------------------

TEST(TermOfNoCluster, IsAcceptedFromAListedIncarnation) {
  NodeUnderTest node(1, {BootstrapEntry()});
  node.Receive(kStrangerAsN2, NewerTerm{Term(2)}, kNone);
  node.Receive(kStrangerAsN2, Vote{Term(2), ElectionKind::kPreVote, Term(2), false}, kNone);
  EXPECT_EQ(node.raft().term(), Term(1));
  node.Receive(kN2, NewerTerm{Term(2)}, kNone);
  EXPECT_EQ(node.raft().term(), Term(2));
}

TEST(TermOfNoCluster, TermFromTheSameClusterIsAcceptedFromAnyIncarnation) {
  NodeUnderTest node(1, {BootstrapEntry()});
  node.Receive(kStrangerAsN2, NewerTerm{Term(2)});
  EXPECT_EQ(node.raft().term(), Term(2));
}

// n1 has entry 1. n2 has bootstrapped the cluster and lost the entry. It was asked to bootstrap
// again, so it is in term 2.
TEST(TermOfNoCluster, IsAcceptedFromAFounderThatLostItsEntry) {
  NodeUnderTest node(1, {BootstrapEntry()});
  node.AdvanceTime(1'000);
  EXPECT_EQ(node.LastMessage<RequestVote>()->term, Term(2));
  node.Receive(kN2, Vote{Term(2), ElectionKind::kPreVote, Term(2), false}, kNone);
  EXPECT_EQ(node.raft().term(), Term(2));
  node.Persist();
  node.AdvanceTime(1'000);
  EXPECT_EQ(node.LastMessage<RequestVote>()->term, Term(3));
}

TEST(TermOfNoCluster, IsAcceptedOnlyDuringBootstrap) {
  NodeUnderTest founder(0, {});
  founder.Perform([](Raft* raft, Time now) { raft->Bootstrap(now); });
  founder.Receive(kN2, Vote{Term(5), ElectionKind::kElection, Term(1), false}, kNone);
  founder.Receive(kN2, NewerTerm{Term(5)}, kNone);
  EXPECT_EQ(founder.raft().term(), Term(1));
  founder.Receive(kN2, Vote{Term(5), ElectionKind::kBootstrap, Term(1), false}, kNone);
  EXPECT_EQ(founder.raft().term(), Term(5));
}

// --- A node that nobody follows -----------------------------------------------------------------

TEST(Unlisted, IsSentToAnEmptyNodeWithAHigherTerm) {
  NodeUnderTest leader(1, {BootstrapEntry()});
  leader.Elect();
  leader.Receive(kStrangerAsN2, NewerTerm{Term(7)}, kNone);
  EXPECT_TRUE(leader.raft().is_leader());
  ASSERT_EQ(leader.CountMessages<UnlistedNotice>(), 1u);
  EXPECT_EQ(leader.LastMessage<UnlistedNotice>()->term, Term(2));
  leader.Receive(kStrangerAsN2, NewerTerm{kTooHigh}, kNone);
  EXPECT_EQ(leader.CountMessages<UnlistedNotice>(), 2u);
  leader.Receive(kN2, NewerTerm{Term(7)}, kNone);
  EXPECT_EQ(leader.CountMessages<UnlistedNotice>(), 2u) << "its term is taken instead";
  EXPECT_EQ(leader.raft().term(), Term(7));
}

TEST(Unlisted, EmptyNodeTakesANewIncarnation) {
  NodeUnderTest node(7, {});
  const Member before = node.raft().self();
  node.Receive(kN2, UnlistedNotice{Term(2)});
  EXPECT_EQ(node.raft().term(), Term());
  EXPECT_EQ(node.raft().hard_state().voted_for, Member());
  EXPECT_NE(node.raft().self().incarnation, before.incarnation);
  ASSERT_EQ(node.last_ready().records.size(), 1u);
  EXPECT_EQ(std::get<NewIncarnation>(node.last_ready().records[0]),
            NewIncarnation{node.raft().self().incarnation});
}

TEST(Unlisted, NodeThenFollowsAsItsNewIncarnation) {
  NodeUnderTest node(7, {});
  node.Receive(kN2, UnlistedNotice{Term(2)});
  node.Persist();
  node.Receive(kN2, Heartbeat(Term(2)));
  EXPECT_EQ(node.CountMessages<AppendReply>(), 0u) << "it was meant for the former one";
  EXPECT_EQ(node.CountMessages<WrongIncarnation>(), 1u);
}

TEST(Unlisted, IsIgnoredByANodeWithALog) {
  NodeUnderTest node(7, {BootstrapEntry()});
  node.Receive(kN2, UnlistedNotice{Term(2)});
  EXPECT_EQ(node.raft().term(), Term(7));
  EXPECT_EQ(node.raft().self(), kN1);
}

TEST(Unlisted, IsIgnoredUnlessTheNodesTermIsHigher) {
  NodeUnderTest node(7, {});
  node.Receive(kN2, UnlistedNotice{Term(7)});
  EXPECT_EQ(node.raft().self(), kN1);
}

TEST(Unlisted, IsForTheIncarnationThatItNames) {
  NodeUnderTest node(7, {});
  const Header header{kN2, {"n1", Incarnation()}, kCluster};
  node.Perform([&](Raft* raft, Time now) {
    const Body body = UnlistedNotice{Term(2)};
    EXPECT_EQ(raft->AdmitMessage(now, header, &body), MessageAdmission::kAdmitted);
    raft->HandleMessage(now, header, body);
  });
  EXPECT_EQ(node.raft().self(), kN1);
}

// --- Of another cluster -------------------------------------------------------------------------

TEST(OtherCluster, EmptyNodeAdoptsTheLeadersCluster) {
  NodeUnderTest node(0, {});
  node.Receive(kN3, RequestVote{ElectionKind::kPreVote, Term(1), At(1, 1)}, kOther);
  EXPECT_EQ(node.raft().cluster(), kOther);
  node.Receive(kN2, RequestVote{ElectionKind::kPreVote, Term(1), At(1, 1)});
  EXPECT_EQ(node.raft().cluster(), kOther) << "that is no leader";
  EXPECT_EQ(node.CountMessages<WrongCluster>(), 1u);
  AppendEntries first{Term(1), {}, {BootstrapEntry()}, Index(1), 1, BootId(0x2fe)};
  node.Receive(kN2, first);
  EXPECT_EQ(node.raft().cluster(), kCluster);
  EXPECT_EQ(node.raft().log().last_index(), Index(1));
}

TEST(OtherCluster, NodeWithALogKeepsItsCluster) {
  NodeUnderTest node(1, {BootstrapEntry()});
  node.Receive(kN2, Heartbeat(Term(2)), kOther);
  EXPECT_EQ(node.raft().cluster(), kCluster);
  EXPECT_EQ(node.raft().term(), Term(1));
}

}  // namespace
}  // namespace tidemark::raft
