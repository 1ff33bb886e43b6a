// Nodes with a configuration that a leader has changed: how they elect the next leader, and how a
// removed one learns of its removal (docs/internals/consensus.md, membership). One node, n1, is
// real.
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "node/raft/testing/members.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::raft {
namespace {

// --- Elections -----------------------------------------------------------------------------------

std::vector<EntryRef> Changing(const std::string& joint) {
  return {Configured(1, 1, "n1 n2 n3"), Configured(1, 2, joint)};
}

Vote PreVoteFor(uint64_t term) { return {Term(1), ElectionKind::kPreVote, Term(term), true}; }
Vote VoteIn(uint64_t term) { return {Term(term), ElectionKind::kElection, Term(term), true}; }

TEST(JointConfiguration, IsWonByTwoMajorities) {
  NodeUnderTest n1(LogOfMembers(Changing("n1 n4 n5 < n1 n2 n3")));
  n1.Advance(1'000);
  EXPECT_EQ(n1.Count<RequestVote>(), 4u);
  n1.Hear(kN4, PreVoteFor(2));
  n1.Hear(kN5, PreVoteFor(2));
  EXPECT_EQ(n1.raft().term(), Term(1));
  n1.Hear(kN2, PreVoteFor(2));
  ASSERT_EQ(n1.raft().term(), Term(2));
  n1.Persist();
  n1.Hear(kN2, VoteIn(2));
  n1.Hear(kN3, VoteIn(2));
  EXPECT_FALSE(n1.raft().leads());
  n1.Hear(kN4, VoteIn(2));
  EXPECT_TRUE(n1.raft().leads());
}

// n1 leads with the joint configuration of an earlier leader.
class NextLeader : public testing::Test {
 protected:
  explicit NextLeader(Restored restored = LogOfMembers(Changing("n1 n4 n5 < n1 n2 n3")))
      : n1_(std::move(restored)) {
    n1_.Advance(1'000);
    for (const Member& peer : {kN2, kN4}) n1_.Hear(peer, PreVoteFor(n1_.raft().term().value() + 1));
    n1_.Persist();
    for (const Member& peer : {kN2, kN4}) n1_.Hear(peer, VoteIn(n1_.raft().term().value()));
    TM_ASSERT(n1_.raft().leads());
    n1_.Persist();
  }
  void Answer(const Member& peer) {
    const uint64_t round = n1_.Last<AppendEntries>()->round;
    n1_.Hear(peer, Replied(n1_.raft().term(), round, Appended{n1_.raft().log().last_index()}));
  }
  NodeUnderTest n1_;
};

TEST_F(NextLeader, FinishesTheChange) {
  Answer(kN4);
  Answer(kN5);
  EXPECT_EQ(n1_.raft().commit_index(), Index());
  Answer(kN2);
  EXPECT_EQ(TextOf(*n1_.raft().log().configuration()), "n1 n4 n5 - n2 n3");
}

TEST_F(NextLeader, StepsDownIfOneOfTheMajoritiesIsSilent) {
  for (int i = 0; i < 12; ++i) {
    n1_.Advance(50);
    if (!n1_.raft().leads()) break;
    Answer(kN4);
    Answer(kN5);
  }
  EXPECT_FALSE(n1_.raft().leads());
}

class NextLeaderAfterACommittedChange : public NextLeader {
 protected:
  NextLeaderAfterACommittedChange()
      : NextLeader(LogOfMembers(Changing("n1 n4 n5 < n1 n2 n3"), 2)) {}
};

// Another node may have led in between, and have appended a change that n1 does not know. The
// majorities of the two changes might have no node in common.
TEST_F(NextLeaderAfterACommittedChange, ProposesNothingBeforeItsTermHasBegun) {
  EXPECT_EQ(n1_.raft().log().last_index(), Index(3));
  Answer(kN4);
  Answer(kN2);
  EXPECT_EQ(n1_.raft().log().last_index(), Index(4));
}

class NextLeaderAfterASnapshot : public NextLeader {
 protected:
  NextLeaderAfterASnapshot() : NextLeader(Restored{{Term(1), {}}, Taken(), At(1, 5), {}, {}, {}}) {}
  static Snapshot Taken() { return {At(1, 5), ConfigurationOf("n1 n4 n5 < n1 n2 n3"), 100, 7}; }
};

TEST_F(NextLeaderAfterASnapshot, FinishesTheChange) {
  Answer(kN4);
  Answer(kN2);
  EXPECT_EQ(TextOf(*n1_.raft().log().configuration()), "n1 n4 n5 - n2 n3");
}

TEST(TruncatedConfiguration, NoLongerApplies) {
  NodeUnderTest n1(1, {Bootstrap()});
  n1.Hear(kN2, Append(2, At(1, 1), {Configured(2, 2, "n1 n4 n5 < n1 n2 n3")}));
  n1.Hear(kN3, Append(3, At(1, 1), {Noop(3, 2)}));
  EXPECT_EQ(TextOf(*n1.raft().log().configuration()), "n1 n2 n3");
  n1.Persist();
  n1.Forget();
  n1.Advance(1'000);
  EXPECT_EQ(n1.Count<RequestVote>(), 2u);
}

std::vector<EntryRef> WithoutN1() {
  std::vector<EntryRef> log = Changing("n2 n3 < n1 n2 n3");
  log.push_back(Configured(1, 3, "n2 n3 - n1"));
  return log;
}

// Perhaps n2 and n3 lack entry 3. Then n1 votes for neither, and only n1 can be elected.
TEST(LastVote, EndsWhenTheConfigurationWithoutItIsCommitted) {
  NodeUnderTest n1(LogOfMembers(WithoutN1(), 2));
  n1.Advance(1'000);
  EXPECT_EQ(n1.Count<RequestVote>(), 2u);
  n1.Hear(kN2, PreVoteFor(2));
  EXPECT_EQ(n1.raft().term(), Term(1)) << "n1 does not count itself";
  n1.Hear(kN3, PreVoteFor(2));
  n1.Persist();
  n1.Hear(kN2, VoteIn(2));
  EXPECT_FALSE(n1.raft().leads());
  n1.Hear(kN3, VoteIn(2));
  EXPECT_TRUE(n1.raft().leads());

  std::vector<EntryRef> log = Changing("(n1) n2 n3 < n1 n2 n3");
  log.push_back(Configured(1, 3, "(n1) n2 n3"));
  NodeUnderTest learner(LogOfMembers(log, 3));
  learner.Advance(1'000);
  EXPECT_EQ(learner.raft().role(), Raft::Role::kFollower);

  NodeUnderTest removed(LogOfMembers(WithoutN1(), 3));
  removed.Advance(1'000);
  EXPECT_EQ(removed.said(), 0u);
  EXPECT_EQ(removed.raft().removed_at(), Index(3));
}

// n1 stands with a vote that ends with entry 3. A snapshot, which n2 has sent earlier, shows that
// this entry is committed. Then the pre-votes arrive.
TEST(LastVote, DemotionCommittedDuringACampaignEndsIt) {
  std::vector<EntryRef> log = Changing("(n1) n2 n3 < n1 n2 n3");
  log.push_back(Configured(1, 3, "(n1) n2 n3"));
  NodeUnderTest n1(LogOfMembers(log, 2));
  n1.Advance(1'000);
  ASSERT_EQ(n1.raft().role(), Raft::Role::kCandidate);
  n1.Hear(kN2, PreVoteFor(2));
  const Snapshot snapshot{At(1, 3), ConfigurationOf("(n1) n2 n3"), 100, 7};
  n1.Do([&](Raft* raft, Time now) { raft->SnapshotInstalled(now, snapshot); });
  n1.Hear(kN3, PreVoteFor(2));
  EXPECT_EQ(n1.raft().role(), Raft::Role::kFollower);
  EXPECT_EQ(n1.raft().term(), Term(1));
}

// They may have become a voter, or a candidate, in entries that this node does not have yet.
TEST(Vote, IsGrantedRegardlessOfTheConfiguration) {
  NodeUnderTest n3(HardState{Term(1), {}}, {Configured(1, 1, "n1 n2 (n3)")}, kN3);
  n3.Hear(kN4, RequestVote{ElectionKind::kElection, Term(2), At(1, 2)});
  n3.Persist();
  ASSERT_NE(n3.Sent<Vote>(), nullptr);
  EXPECT_TRUE(n3.Sent<Vote>()->granted);
}

// --- Nodes that were removed ---------------------------------------------------------------------

// n1 follows n2 in term 2. n3 was removed with entry 3, and n1 does not know whether that is
// committed.
class Remaining : public testing::Test {
 protected:
  Remaining() : n1_(LogOfMembers(Log(), 2)) { n1_.Hear(kN2, Append(2, At(1, 3), {}, 2)); }

  static std::vector<EntryRef> Log() {
    std::vector<EntryRef> log = Changing("n1 n2 < n1 n2 n3");
    log.push_back(Configured(1, 3, "n1 n2 - n3"));
    return log;
  }
  void Commit() { n1_.Hear(kN2, Append(2, At(1, 3), {Noop(2, 4)}, 4)); }
  void AskForAVote(const Member& from) {
    n1_.Persist();
    n1_.Forget();
    n1_.Hear(from, RequestVote{ElectionKind::kPreVote, Term(3), At(1, 1)});
    n1_.Persist();
  }
  NodeUnderTest n1_;
};

TEST_F(Remaining, NotifyARemovedNodeOnceItsRemovalCommits) {
  AskForAVote(kN3);
  EXPECT_EQ(n1_.Count<Removed>(), 0u);
  EXPECT_EQ(n1_.Count<Vote>(), 1u);
  Commit();
  AskForAVote(kN3);
  EXPECT_EQ(n1_.Count<Removed>(), 1u);
  EXPECT_EQ(n1_.Count<Vote>(), 0u);
  AskForAVote(kN3Again);
  EXPECT_EQ(n1_.Count<Removed>(), 0u) << "that is another one";
}

TEST_F(Remaining, FollowTheRemovedLeaderUntilAnotherNodeLeads) {
  n1_.Hear(kN3, Append(3, At(1, 3), {Noop(3, 4)}, 4));
  n1_.Persist();
  n1_.Forget();
  n1_.Hear(kN3, TimeoutNow{Term(3), At(3, 4)});
  EXPECT_EQ(n1_.Count<Removed>(), 0u);
  EXPECT_EQ(n1_.Count<RequestVote>(), 1u);
}

// The leader has the same name as the node that it has replaced.
TEST_F(Remaining, DoNotMistakeARemovedNodeForItsSuccessor) {
  Commit();
  n1_.Hear(kN3Again, Append(3, At(2, 4), {}, 4));
  AskForAVote(kN3);
  EXPECT_EQ(n1_.Count<Removed>(), 1u);
}

// All others have lost their data since then, so n3 knows none of their present incarnations.
TEST_F(Remaining, TellARemovedNodeThatKnowsOnlyTheirFormerIncarnations) {
  Commit();
  n1_.Forget();
  const Body request = RequestVote{ElectionKind::kPreVote, Term(3), At(1, 1)};
  const auto ask = [&](const Member& from, ClusterId cluster) {
    n1_.Do([&](Raft* raft, Time now) {
      const Header header{from, {"n1", Incarnation(10)}, cluster};
      EXPECT_EQ(raft->Admit(now, header, &request), Admission::kRefused);
    });
  };
  ask(kN3, kCluster);
  EXPECT_EQ(n1_.Count<Removed>(), 1u);
  EXPECT_EQ(n1_.Count<WrongIncarnation>(), 0u);
  ask(kN3, ClusterId(0xdef));
  ask(kN2, kCluster);
  EXPECT_EQ(n1_.Count<Removed>(), 1u);
  EXPECT_EQ(n1_.Count<WrongIncarnation>(), 2u);
}

TEST(RemovedNode, LearnsOfItsRemovalFromItsLog) {
  NodeUnderTest n1(1, {Bootstrap()});
  std::vector<EntryRef> entries = WithoutN1();
  entries.erase(entries.begin());
  n1.Hear(kN2, Append(1, At(1, 1), entries, 2));
  EXPECT_FALSE(n1.raft().removed_at());
  n1.Hear(kN2, Append(1, At(1, 3), {}, 3));
  EXPECT_EQ(n1.raft().removed_at(), Index(3));
  EXPECT_TRUE(n1.last().send_durable.empty());
}

void ExpectSilence(NodeUnderTest* n1) {
  n1->Persist();
  n1->Forget();
  n1->Hear(kN2, Append(2, At(1, 1), {Noop(2, 2)}, 1));
  n1->Advance(10'000);
  n1->Persist();
  EXPECT_EQ(n1->said(), 0u);
  EXPECT_EQ(n1->raft().log().last_index(), Index(1));
}

TEST(RemovedNode, StaysSilentEvenAfterARestart) {
  NodeUnderTest n1(1, {Bootstrap()});
  n1.Hear(kN2, Removed{Index(7)});
  EXPECT_EQ(n1.events().front(), Event(WasRemoved{kCluster, Index(7)}));
  ExpectSilence(&n1);
  Restored restored = LogOfMembers({Bootstrap()});
  restored.removed_at = Index(7);
  NodeUnderTest again(restored);
  EXPECT_EQ(again.events(), std::vector{Event(WasRemoved{kCluster, Index(7)})});
  ExpectSilence(&again);
}

TEST(RemovedNode, IgnoresRemovalForAnotherClusterOrIncarnation) {
  NodeUnderTest n1(1, {Bootstrap()});
  n1.Hear(kN2, Removed{Index(7)}, ClusterId(0xdef));
  n1.Do([](Raft* raft, Time now) {
    const Header to_anybody{kN2, {"n1", Incarnation()}, kCluster};
    raft->Receive(now, to_anybody, Removed{Index(7)});
  });
  EXPECT_FALSE(n1.raft().removed_at());
  NodeUnderTest empty(0, {});
  empty.Hear(kN2, Removed{Index(7)});
  EXPECT_FALSE(empty.raft().removed_at()) << "it has nothing that it must not use";
}

// n1 was to join, and was removed while it was still being sent a snapshot. It can be added again.
TEST(RemovedNode, TakesANewIncarnationIfItHasNoLog) {
  NodeUnderTest n1(0, {});
  n1.Hear(kN2, Append(2, At(1, 5), {}, 5));
  n1.Hear(kN2, Removed{Index(7)});
  EXPECT_FALSE(n1.raft().removed_at());
  const Member now = n1.raft().self();
  EXPECT_NE(now, kN1);
  ASSERT_FALSE(n1.events().empty());
  EXPECT_EQ(n1.events().front(), Event(IncarnationReset{Term(2), now.incarnation}));
  n1.Hear(kN2, Removed{Index(7)});
  EXPECT_EQ(n1.raft().self(), now) << "that is not meant any more";
}

// Nobody asks a learner for anything, so it has to ask.
TEST(RemovedNode, LearnerPollsVotersToLearnOfItsRemoval) {
  NodeUnderTest n1(1, {Configured(1, 1, "(n1) n2 n3")});
  n1.Advance(1'000);
  EXPECT_EQ(n1.Count<RequestVote>(), 2u);
  EXPECT_EQ(n1.raft().role(), Raft::Role::kFollower);
  n1.Advance(1'000);
  EXPECT_EQ(n1.Count<RequestVote>(), 4u);
}

// n1 was started again and does not know that entry 1 is committed. The disk of n2 is slow.
TEST(LeaderThatHasCommittedNothing, KnowsOfNoRemovedPeer) {
  NodeUnderTest n1(1, {Bootstrap()});
  n1.Elect();
  n1.Persist();
  for (int i = 0; i < 20; ++i) {
    n1.Advance(50);
    n1.Hear(kN2, Replied(Term(2), n1.Last<AppendEntries>()->round, Appended{Index(1)}));
  }
  EXPECT_TRUE(n1.raft().leads());
  EXPECT_EQ(n1.raft().peers().size(), 2u);
}

}  // namespace
}  // namespace tidemark::raft
