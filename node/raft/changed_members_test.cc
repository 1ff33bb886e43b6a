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
  return {MakeConfigurationEntry(1, 1, "n1 n2 n3"), MakeConfigurationEntry(1, 2, joint)};
}

Vote PreVoteFor(uint64_t term) { return {Term(1), ElectionKind::kPreVote, Term(term), true}; }
Vote VoteIn(uint64_t term) { return {Term(term), ElectionKind::kElection, Term(term), true}; }

TEST(JointConfiguration, IsWonByTwoMajorities) {
  NodeUnderTest n1(MakeRestoredState(Changing("n1 n4 n5 < n1 n2 n3")));
  n1.AdvanceTime(1'000);
  EXPECT_EQ(n1.CountMessages<RequestVote>(), 4u);
  n1.Receive(kN4, PreVoteFor(2));
  n1.Receive(kN5, PreVoteFor(2));
  EXPECT_EQ(n1.raft().term(), Term(1));
  n1.Receive(kN2, PreVoteFor(2));
  ASSERT_EQ(n1.raft().term(), Term(2));
  n1.Persist();
  n1.Receive(kN2, VoteIn(2));
  n1.Receive(kN3, VoteIn(2));
  EXPECT_FALSE(n1.raft().is_leader());
  n1.Receive(kN4, VoteIn(2));
  EXPECT_TRUE(n1.raft().is_leader());
}

// n1 leads with the joint configuration of an earlier leader.
class NextLeader : public testing::Test {
 protected:
  explicit NextLeader(RestoredState restored = MakeRestoredState(Changing("n1 n4 n5 < n1 n2 n3")))
      : n1_(std::move(restored)) {
    n1_.AdvanceTime(1'000);
    for (const Member& peer : {kN2, kN4}) {
      n1_.Receive(peer, PreVoteFor(n1_.raft().term().value() + 1));
    }
    n1_.Persist();
    for (const Member& peer : {kN2, kN4}) n1_.Receive(peer, VoteIn(n1_.raft().term().value()));
    TM_ASSERT(n1_.raft().is_leader());
    n1_.Persist();
  }
  void Answer(const Member& peer) {
    const uint64_t round = n1_.LastMessage<AppendEntries>()->round;
    n1_.Receive(peer, MakeAppendReply(n1_.raft().term(), round,
                                      AppendAccepted{n1_.raft().log().last_index()}));
  }
  NodeUnderTest n1_;
};

TEST_F(NextLeader, FinishesTheChange) {
  Answer(kN4);
  Answer(kN5);
  EXPECT_EQ(n1_.raft().commit_index(), Index());
  Answer(kN2);
  EXPECT_EQ(FormatMembers(*n1_.raft().log().configuration()), "n1 n4 n5 - n2 n3");
}

TEST_F(NextLeader, StepsDownIfOneOfTheMajoritiesIsSilent) {
  for (int i = 0; i < 12; ++i) {
    n1_.AdvanceTime(50);
    if (!n1_.raft().is_leader()) break;
    Answer(kN4);
    Answer(kN5);
  }
  EXPECT_FALSE(n1_.raft().is_leader());
}

class NextLeaderAfterACommittedChange : public NextLeader {
 protected:
  NextLeaderAfterACommittedChange()
      : NextLeader(MakeRestoredState(Changing("n1 n4 n5 < n1 n2 n3"), 2)) {}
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
  NextLeaderAfterASnapshot()
      : NextLeader(RestoredState{{Term(1), {}}, Taken(), At(1, 5), {}, {}, {}}) {}
  static Snapshot Taken() { return {At(1, 5), ParseConfiguration("n1 n4 n5 < n1 n2 n3"), 100, 7}; }
};

TEST_F(NextLeaderAfterASnapshot, FinishesTheChange) {
  Answer(kN4);
  Answer(kN2);
  EXPECT_EQ(FormatMembers(*n1_.raft().log().configuration()), "n1 n4 n5 - n2 n3");
}

TEST(TruncatedConfiguration, NoLongerApplies) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  n1.Receive(kN2,
             MakeAppendEntries(2, At(1, 1), {MakeConfigurationEntry(2, 2, "n1 n4 n5 < n1 n2 n3")}));
  n1.Receive(kN3, MakeAppendEntries(3, At(1, 1), {NoOpEntry(3, 2)}));
  EXPECT_EQ(FormatMembers(*n1.raft().log().configuration()), "n1 n2 n3");
  n1.Persist();
  n1.ClearMessages();
  n1.AdvanceTime(1'000);
  EXPECT_EQ(n1.CountMessages<RequestVote>(), 2u);
}

std::vector<EntryRef> WithoutN1() {
  std::vector<EntryRef> log = Changing("n2 n3 < n1 n2 n3");
  log.push_back(MakeConfigurationEntry(1, 3, "n2 n3 - n1"));
  return log;
}

// Perhaps n2 and n3 lack entry 3. Then n1 votes for neither, and only n1 can be elected.
TEST(LastVote, EndsWhenTheConfigurationWithoutItIsCommitted) {
  NodeUnderTest n1(MakeRestoredState(WithoutN1(), 2));
  n1.AdvanceTime(1'000);
  EXPECT_EQ(n1.CountMessages<RequestVote>(), 2u);
  n1.Receive(kN2, PreVoteFor(2));
  EXPECT_EQ(n1.raft().term(), Term(1)) << "n1 does not count itself";
  n1.Receive(kN3, PreVoteFor(2));
  n1.Persist();
  n1.Receive(kN2, VoteIn(2));
  EXPECT_FALSE(n1.raft().is_leader());
  n1.Receive(kN3, VoteIn(2));
  EXPECT_TRUE(n1.raft().is_leader());

  std::vector<EntryRef> log = Changing("(n1) n2 n3 < n1 n2 n3");
  log.push_back(MakeConfigurationEntry(1, 3, "(n1) n2 n3"));
  NodeUnderTest learner(MakeRestoredState(log, 3));
  learner.AdvanceTime(1'000);
  EXPECT_EQ(learner.raft().role(), Raft::Role::kFollower);

  NodeUnderTest removed(MakeRestoredState(WithoutN1(), 3));
  removed.AdvanceTime(1'000);
  EXPECT_EQ(removed.message_count(), 0u);
  EXPECT_EQ(removed.raft().removal_index(), Index(3));
}

// n1 stands with a vote that ends with entry 3. A snapshot, which n2 has sent earlier, shows that
// this entry is committed. Then the pre-votes arrive.
TEST(LastVote, DemotionCommittedDuringACampaignEndsIt) {
  std::vector<EntryRef> log = Changing("(n1) n2 n3 < n1 n2 n3");
  log.push_back(MakeConfigurationEntry(1, 3, "(n1) n2 n3"));
  NodeUnderTest n1(MakeRestoredState(log, 2));
  n1.AdvanceTime(1'000);
  ASSERT_EQ(n1.raft().role(), Raft::Role::kCandidate);
  n1.Receive(kN2, PreVoteFor(2));
  const Snapshot snapshot{At(1, 3), ParseConfiguration("(n1) n2 n3"), 100, 7};
  n1.Perform([&](Raft* raft, Time now) { raft->OnSnapshotInstalled(now, snapshot); });
  n1.Receive(kN3, PreVoteFor(2));
  EXPECT_EQ(n1.raft().role(), Raft::Role::kFollower);
  EXPECT_EQ(n1.raft().term(), Term(1));
}

// They may have become a voter, or a candidate, in entries that this node does not have yet.
TEST(Vote, IsGrantedRegardlessOfTheConfiguration) {
  NodeUnderTest n3(HardState{Term(1), {}}, {MakeConfigurationEntry(1, 1, "n1 n2 (n3)")}, kN3);
  n3.Receive(kN4, RequestVote{ElectionKind::kElection, Term(2), At(1, 2)});
  n3.Persist();
  ASSERT_NE(n3.LastSent<Vote>(), nullptr);
  EXPECT_TRUE(n3.LastSent<Vote>()->granted);
}

// --- Nodes that were removed ---------------------------------------------------------------------

// n1 follows n2 in term 2. n3 was removed with entry 3, and n1 does not know whether that is
// committed.
class Remaining : public testing::Test {
 protected:
  Remaining() : n1_(MakeRestoredState(Log(), 2)) {
    n1_.Receive(kN2, MakeAppendEntries(2, At(1, 3), {}, 2));
  }

  static std::vector<EntryRef> Log() {
    std::vector<EntryRef> log = Changing("n1 n2 < n1 n2 n3");
    log.push_back(MakeConfigurationEntry(1, 3, "n1 n2 - n3"));
    return log;
  }
  void Commit() { n1_.Receive(kN2, MakeAppendEntries(2, At(1, 3), {NoOpEntry(2, 4)}, 4)); }
  void AskForAVote(const Member& from) {
    n1_.Persist();
    n1_.ClearMessages();
    n1_.Receive(from, RequestVote{ElectionKind::kPreVote, Term(3), At(1, 1)});
    n1_.Persist();
  }
  NodeUnderTest n1_;
};

TEST_F(Remaining, NotifyARemovedNodeOnceItsRemovalCommits) {
  AskForAVote(kN3);
  EXPECT_EQ(n1_.CountMessages<RemovalNotice>(), 0u);
  EXPECT_EQ(n1_.CountMessages<Vote>(), 1u);
  Commit();
  AskForAVote(kN3);
  EXPECT_EQ(n1_.CountMessages<RemovalNotice>(), 1u);
  EXPECT_EQ(n1_.CountMessages<Vote>(), 0u);
  AskForAVote(kN3NewIncarnation);
  EXPECT_EQ(n1_.CountMessages<RemovalNotice>(), 0u) << "that is another one";
}

TEST_F(Remaining, FollowTheRemovedLeaderUntilAnotherNodeLeads) {
  n1_.Receive(kN3, MakeAppendEntries(3, At(1, 3), {NoOpEntry(3, 4)}, 4));
  n1_.Persist();
  n1_.ClearMessages();
  n1_.Receive(kN3, TimeoutNow{Term(3), At(3, 4)});
  EXPECT_EQ(n1_.CountMessages<RemovalNotice>(), 0u);
  EXPECT_EQ(n1_.CountMessages<RequestVote>(), 1u);
}

// The leader has the same name as the node that it has replaced.
TEST_F(Remaining, DoNotMistakeARemovedNodeForItsSuccessor) {
  Commit();
  n1_.Receive(kN3NewIncarnation, MakeAppendEntries(3, At(2, 4), {}, 4));
  AskForAVote(kN3);
  EXPECT_EQ(n1_.CountMessages<RemovalNotice>(), 1u);
}

// All others have lost their data since then, so n3 knows none of their present incarnations.
TEST_F(Remaining, TellARemovedNodeThatKnowsOnlyTheirFormerIncarnations) {
  Commit();
  n1_.ClearMessages();
  const Body request = RequestVote{ElectionKind::kPreVote, Term(3), At(1, 1)};
  const auto ask = [&](const Member& from, ClusterId cluster) {
    n1_.Perform([&](Raft* raft, Time now) {
      const Header header{from, {"n1", Incarnation(10)}, cluster};
      EXPECT_EQ(raft->AdmitMessage(now, header, &request), MessageAdmission::kRefused);
    });
  };
  ask(kN3, kCluster);
  EXPECT_EQ(n1_.CountMessages<RemovalNotice>(), 1u);
  EXPECT_EQ(n1_.CountMessages<WrongIncarnation>(), 0u);
  ask(kN3, ClusterId(0xdef));
  ask(kN2, kCluster);
  EXPECT_EQ(n1_.CountMessages<RemovalNotice>(), 1u);
  EXPECT_EQ(n1_.CountMessages<WrongIncarnation>(), 2u);
}

TEST(RemovedNode, LearnsOfItsRemovalFromItsLog) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  std::vector<EntryRef> entries = WithoutN1();
  entries.erase(entries.begin());
  n1.Receive(kN2, MakeAppendEntries(1, At(1, 1), entries, 2));
  EXPECT_FALSE(n1.raft().removal_index());
  n1.Receive(kN2, MakeAppendEntries(1, At(1, 3), {}, 3));
  EXPECT_EQ(n1.raft().removal_index(), Index(3));
  EXPECT_TRUE(n1.last_ready().durable_messages.empty());
}

void ExpectSilence(NodeUnderTest* n1) {
  n1->Persist();
  n1->ClearMessages();
  n1->Receive(kN2, MakeAppendEntries(2, At(1, 1), {NoOpEntry(2, 2)}, 1));
  n1->AdvanceTime(10'000);
  n1->Persist();
  EXPECT_EQ(n1->message_count(), 0u);
  EXPECT_EQ(n1->raft().log().last_index(), Index(1));
}

TEST(RemovedNode, StaysSilentEvenAfterARestart) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  n1.Receive(kN2, RemovalNotice{Index(7)});
  EXPECT_EQ(n1.events().front(), Event(RemovedFromCluster{kCluster, Index(7)}));
  ExpectSilence(&n1);
  RestoredState restored = MakeRestoredState({BootstrapEntry()});
  restored.removal_index = Index(7);
  NodeUnderTest again(restored);
  EXPECT_EQ(again.events(), std::vector{Event(RemovedFromCluster{kCluster, Index(7)})});
  ExpectSilence(&again);
}

TEST(RemovedNode, IgnoresRemovalForAnotherClusterOrIncarnation) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  n1.Receive(kN2, RemovalNotice{Index(7)}, ClusterId(0xdef));
  n1.Perform([](Raft* raft, Time now) {
    const Header to_anybody{kN2, {"n1", Incarnation()}, kCluster};
    raft->HandleMessage(now, to_anybody, RemovalNotice{Index(7)});
  });
  EXPECT_FALSE(n1.raft().removal_index());
  NodeUnderTest empty(0, {});
  empty.Receive(kN2, RemovalNotice{Index(7)});
  EXPECT_FALSE(empty.raft().removal_index()) << "it has nothing that it must not use";
}

// n1 was to join, and was removed while it was still being sent a snapshot. It can be added again.
TEST(RemovedNode, TakesANewIncarnationIfItHasNoLog) {
  NodeUnderTest n1(0, {});
  n1.Receive(kN2, MakeAppendEntries(2, At(1, 5), {}, 5));
  n1.Receive(kN2, RemovalNotice{Index(7)});
  EXPECT_FALSE(n1.raft().removal_index());
  const Member now = n1.raft().self();
  EXPECT_NE(now, kN1);
  ASSERT_FALSE(n1.events().empty());
  EXPECT_EQ(n1.events().front(), Event(IncarnationReset{Term(2), now.incarnation}));
  n1.Receive(kN2, RemovalNotice{Index(7)});
  EXPECT_EQ(n1.raft().self(), now) << "that is not meant any more";
}

// Nobody asks a learner for anything, so it has to ask.
TEST(RemovedNode, LearnerPollsVotersToLearnOfItsRemoval) {
  NodeUnderTest n1(1, {MakeConfigurationEntry(1, 1, "(n1) n2 n3")});
  n1.AdvanceTime(1'000);
  EXPECT_EQ(n1.CountMessages<RequestVote>(), 2u);
  EXPECT_EQ(n1.raft().role(), Raft::Role::kFollower);
  n1.AdvanceTime(1'000);
  EXPECT_EQ(n1.CountMessages<RequestVote>(), 4u);
}

// n1 was started again and does not know that entry 1 is committed. The disk of n2 is slow.
TEST(LeaderThatHasCommittedNothing, KnowsOfNoRemovedPeer) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  n1.Elect();
  n1.Persist();
  for (int i = 0; i < 20; ++i) {
    n1.AdvanceTime(50);
    n1.Receive(kN2, MakeAppendReply(Term(2), n1.LastMessage<AppendEntries>()->round,
                                    AppendAccepted{Index(1)}));
  }
  EXPECT_TRUE(n1.raft().is_leader());
  EXPECT_EQ(n1.raft().peers().size(), 2u);
}

}  // namespace
}  // namespace tidemark::raft
