// Disks that were rolled back (docs/internals/consensus.md): how the leader detects it, what it
// still counts, and what the node does when it is told.
#include <cstdint>
#include <memory>

#include "gtest/gtest.h"
#include "node/raft/testing/members.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::raft {
namespace {

const Member kStrangerAsN3{"n3", Incarnation(99)};

// --- The leader ---------------------------------------------------------------------------------

// n1 leads in term 2. Both peers have acknowledged its first entry, at index 3. Since then n1 has
// appended index 4, which is on no other disk.
class RollbackLeader : public testing::Test {
 protected:
  RollbackLeader() : n1_(1, {BootstrapEntry(), NoOpEntry(1, 2)}) {
    n1_.Elect();
    n1_.Persist();
    n1_.Receive(kN2, MakeAppendReply(Term(2), 1, AppendAccepted{Index(3)}));
    n1_.Receive(kN3, MakeAppendReply(Term(2), 1, AppendAccepted{Index(3)}));
    n1_.Propose();
    n1_.Persist();
    n1_.AdvanceTime(50);
    n1_.ClearMessages();
  }

  uint64_t round() { return n1_.LastMessage<AppendEntries>()->round; }
  const Progress& n3() { return n1_.raft().peers().back(); }
  // n3's log ends before index 2.
  void Lacks(uint64_t prev, uint64_t round) {
    n1_.Receive(kN3,
                MakeAppendReply(Term(2), round, AppendConflict{Index(prev), Term(), Index(2)}));
  }
  void LacksAndIsFoundOut() {
    n1_.AdvanceTime(50);
    Lacks(3, round());
    ASSERT_TRUE(n3().lost_entry());
  }

  NodeUnderTest n1_;
};

TEST_F(RollbackLeader, DetectsRollbackFromAReplyToALaterRound) {
  n1_.AdvanceTime(50);
  Lacks(3, round());
  EXPECT_EQ(n3().lost_entry(), At(2, 3));
  EXPECT_FALSE(n1_.raft().CountsTowardQuorum(n3()));
  EXPECT_EQ(n3().match_index(), Index());
  ASSERT_NE(n1_.LastMessage<RollbackNotice>(), nullptr);
  EXPECT_EQ(
      *n1_.LastMessage<RollbackNotice>(),
      (RollbackNotice{Term(2), round(), At(2, 3), kBootId, n1_.raft().log().HashAt(Index(3))}));
  EXPECT_EQ(n1_.CountMessages<RollbackNotice>(), 1u);
}

// The heartbeat comes after entry 4, which n3 never had.
TEST_F(RollbackLeader, DetectsRollbackFromTheEndOfThePeersLog) {
  n1_.AdvanceTime(50);
  Lacks(4, round());
  EXPECT_EQ(n3().lost_entry(), At(2, 3));
  EXPECT_EQ(n1_.events(), Events{PeerRolledBack({"n3", At(2, 3), Index(2)})});
}

TEST_F(RollbackLeader, SendsOnlyRollbackNoticesToARolledBackPeer) {
  LacksAndIsFoundOut();
  n1_.ClearMessages();
  n1_.Propose();
  EXPECT_EQ(n1_.CountMessages<AppendEntries>(), 1u) << "to n2";
  n1_.Receive(kN2, MakeAppendReply(Term(2), round(), AppendAccepted{Index(4)}));
  n1_.ClearMessages();
  n1_.AdvanceTime(50);
  EXPECT_EQ(n1_.CountMessages<AppendEntries>(), 1u) << "to n2";
  EXPECT_EQ(n1_.CountMessages<RollbackNotice>(), 1u);
}

// n3 may have given this answer before it acknowledged the entry.
TEST_F(RollbackLeader, IsNotMisledByAnAnswerToAnEarlierRound) {
  Lacks(3, 1);
  EXPECT_FALSE(n3().lost_entry());
  EXPECT_TRUE(n1_.raft().CountsTowardQuorum(n3()));
  EXPECT_EQ(n3().match_index(), Index(3));
}

TEST_F(RollbackLeader, MissingUnacknowledgedEntryIsNoRollback) {
  n1_.AdvanceTime(50);
  n1_.Receive(kN3, MakeAppendReply(Term(2), round(), AppendConflict{Index(4), Term(), Index(4)}));
  EXPECT_FALSE(n3().lost_entry());
  EXPECT_EQ(n3().match_index(), Index(3));
}

// first_index proves nothing, because it goes back a whole term.
TEST_F(RollbackLeader, IsNotMisledByAHintThatGoesFarBack) {
  n1_.AdvanceTime(50);
  n1_.Receive(kN3, MakeAppendReply(Term(2), round(), AppendConflict{Index(4), Term(1), Index(1)}));
  EXPECT_FALSE(n3().lost_entry());
}

TEST_F(RollbackLeader, IsNotMisledByAnAnswerToAnotherTermOrBootId) {
  n1_.AdvanceTime(50);
  n1_.Receive(
      kN3,
      AppendReply{Term(2), {kBootId, Term(1), round()}, AppendConflict{Index(3), {}, Index(2)}});
  n1_.Receive(
      kN3,
      AppendReply{Term(2), {BootId(7), Term(2), round()}, AppendConflict{Index(3), {}, Index(2)}});
  n1_.Receive(
      kN3,
      AppendReply{Term(1), {kBootId, Term(2), round()}, AppendConflict{Index(3), {}, Index(2)}});
  EXPECT_FALSE(n3().lost_entry());
}

TEST_F(RollbackLeader, ConflictAtIndexZeroIsNoRollback) {
  n1_.AdvanceTime(50);
  n1_.Receive(kN3, MakeAppendReply(Term(2), round(), AppendConflict{Index(), Term(), Index(1)}));
  EXPECT_FALSE(n3().lost_entry());
}

// n3 has elected n2 in term 3 and acknowledged more. Then n3's disk is rolled back to when it
// followed n1. The answer that proves the rollback must not confirm n1's read.
TEST_F(RollbackLeader, ReplyThatRevealsRollbackConfirmsNoRead) {
  const uint64_t read = n1_.StartRead();
  n1_.AdvanceTime(50);
  Lacks(3, round());
  EXPECT_FALSE(n1_.IsReadConfirmed(read));
  n1_.Receive(kN2, MakeAppendReply(Term(2), round(), AppendAccepted{Index(4)}));
  EXPECT_TRUE(n1_.IsReadConfirmed(read)) << "n2 is a majority with n1";
}

// As above, but n1 has another entry, which nobody has acknowledged. n1 asks after that.
TEST_F(RollbackLeader, RollbackRevealedAtALaterEntryConfirmsNoRead) {
  const uint64_t read = n1_.StartRead();
  n1_.AdvanceTime(50);
  Lacks(4, round());
  EXPECT_FALSE(n1_.IsReadConfirmed(read));
}

// The copy of n3's disk has other entries of term 1 at 3 and 4. Its answer does not say whether n3
// still has what it acknowledged. The answer to the next message does.
TEST_F(RollbackLeader, RolledBackLogOfEqualLengthConfirmsNoRead) {
  const uint64_t read = n1_.StartRead();
  n1_.AdvanceTime(50);
  n1_.Receive(kN3, MakeAppendReply(Term(2), round(), AppendConflict{Index(4), Term(1), Index(1)}));
  EXPECT_FALSE(n1_.IsReadConfirmed(read));
  EXPECT_EQ(n1_.LastMessage<AppendEntries>()->prev, At(2, 3)) << "it is asked at once";
  n1_.Receive(kN3, MakeAppendReply(Term(2), round(), AppendConflict{Index(3), Term(1), Index(1)}));
  EXPECT_FALSE(n1_.IsReadConfirmed(read));
  EXPECT_EQ(n3().lost_entry(), At(2, 3));
}

// n3 acknowledges entry 4, votes for n2, and acknowledges x = new. Then n1 receives a read and
// begins a round, and only now it hears of entry 4. n3's disk is rolled back, and n3 answers the
// round. To n1 this looks like an answer that n3 gave before it had entry 4.
TEST_F(RollbackLeader, RollbackAfterALateAcknowledgementConfirmsNoRead) {
  n1_.AdvanceTime(50);
  const uint64_t before = round();
  n1_.Receive(kN2, MakeAppendReply(Term(2), before, AppendAccepted{Index(3)}));
  const uint64_t read = n1_.StartRead();
  ASSERT_EQ(round(), before + 1);
  n1_.Receive(kN3, MakeAppendReply(Term(2), before, AppendAccepted{Index(4)}));
  Lacks(4, round());
  EXPECT_FALSE(n3().lost_entry());
  EXPECT_FALSE(n1_.IsReadConfirmed(read));
  n1_.Receive(kN3, MakeAppendReply(Term(2), round(), AppendAccepted{Index(4)}));
  EXPECT_TRUE(n1_.IsReadConfirmed(read)) << "the late answer was an honest one";
}

TEST_F(RollbackLeader, ConfirmsAReadOnceAnIntactPeerMatches) {
  const uint64_t read = n1_.StartRead();
  n1_.AdvanceTime(50);
  n1_.Receive(kN3, MakeAppendReply(Term(2), round(), AppendConflict{Index(4), Term(), Index(4)}));
  EXPECT_FALSE(n1_.IsReadConfirmed(read));
  n1_.Receive(kN3, MakeAppendReply(Term(2), round(), AppendAccepted{Index(4)}));
  EXPECT_TRUE(n1_.IsReadConfirmed(read));
}

TEST_F(RollbackLeader, LaterRepliesOfARolledBackPeerConfirmNoRead) {
  LacksAndIsFoundOut();
  const uint64_t read = n1_.StartRead();
  n1_.AdvanceTime(50);
  n1_.Receive(kN3, MakeAppendReply(Term(2), round(), AppendAccepted{Index(4)}));
  EXPECT_FALSE(n1_.IsReadConfirmed(read));
  EXPECT_EQ(n1_.raft().commit_index(), Index(3)) << "nor does it commit by that";
}

TEST_F(RollbackLeader, RolledBackPeerDoesNotCountForTheQuorumCheck) {
  LacksAndIsFoundOut();
  for (int beats = 0; beats < 20 && n1_.raft().is_leader(); ++beats) {
    n1_.AdvanceTime(50);
    n1_.Receive(kN3, MakeAppendReply(Term(2), round(), AppendAccepted{Index(4)}));
  }
  EXPECT_FALSE(n1_.raft().is_leader());
}

// A late message from the name's former incarnation does not make the peer a new one.
TEST_F(RollbackLeader, RemembersRollbackWhenIncarnationsAlternate) {
  LacksAndIsFoundOut();
  n1_.Receive(kStrangerAsN3, MakeAppendReply(Term(2), round(), AppendAccepted{Index(1)}));
  EXPECT_EQ(n3().member(), kStrangerAsN3);
  n1_.Receive(kN3, MakeAppendReply(Term(2), round(), AppendAccepted{Index(4)}));
  EXPECT_EQ(n3().member(), kN3);
  EXPECT_TRUE(n3().lost_entry());
  EXPECT_FALSE(n1_.raft().CountsTowardQuorum(n3()));
}

// n3's disk is lost, and the node is started with an empty one. Then somebody puts back an older
// copy.
TEST_F(RollbackLeader, DetectsRollbackAfterWipeAndRestore) {
  n1_.Receive(kStrangerAsN3, MakeAppendReply(Term(2), 1, AppendAccepted{Index(1)}));
  const uint64_t read = n1_.StartRead();
  n1_.AdvanceTime(50);
  Lacks(4, round());
  EXPECT_EQ(n3().lost_entry(), At(2, 3));
  EXPECT_FALSE(n1_.IsReadConfirmed(read));
}

// As above, but the copy has other entries of term 1 at 3 and 4. If n3 were sent n1's entries from
// 3 on, nobody would notice.
TEST_F(RollbackLeader, DoesNotResendAcknowledgedEntriesAfterWipeAndRestore) {
  n1_.Receive(kStrangerAsN3, MakeAppendReply(Term(2), 1, AppendAccepted{Index(1)}));
  n1_.AdvanceTime(50);
  n1_.Receive(kN3, MakeAppendReply(Term(2), round(), AppendConflict{Index(4), Term(1), Index(1)}));
  EXPECT_EQ(n1_.LastMessage<AppendEntries>()->prev, At(2, 3));
}

TEST_F(RollbackLeader, CountsAnIntactPeerWhenIncarnationsAlternate) {
  n1_.Receive(kStrangerAsN3, MakeAppendReply(Term(2), 1, AppendAccepted{Index(1)}));
  n1_.Receive(kN3, MakeAppendReply(Term(2), 1, AppendConflict{Index(3), Term(), Index(3)}));
  EXPECT_FALSE(n3().lost_entry()) << "that may have been said before";
  n1_.AdvanceTime(50);
  n1_.Receive(kN3, MakeAppendReply(Term(2), round(), AppendAccepted{Index(4)}));
  EXPECT_TRUE(n1_.raft().CountsTowardQuorum(n3()));
  EXPECT_EQ(n1_.raft().commit_index(), Index(4));
}

TEST_F(RollbackLeader, ReplicatesToARecoveredPeerButCountsItOnlyNextTerm) {
  LacksAndIsFoundOut();
  const uint64_t reported = round();
  n1_.Receive(kN3, MakeAppendReply(Term(2), reported, AppendAccepted{Index(3)}));
  EXPECT_TRUE(n3().needs_rollback_notice()) << "that may have been said before";
  n1_.AdvanceTime(50);
  n1_.Receive(kN3, MakeAppendReply(Term(2), reported + 1, AppendAccepted{Index(3)}));
  EXPECT_FALSE(n3().needs_rollback_notice());
  EXPECT_FALSE(n1_.raft().CountsTowardQuorum(n3()));
  n1_.ClearMessages();
  n1_.Receive(kN3, MakeAppendReply(Term(2), reported + 1, AppendAccepted{Index(4)}));
  EXPECT_EQ(n3().match_index(), Index(4));
  EXPECT_EQ(n1_.raft().commit_index(), Index(3));
  // The disk may be rolled back once more.
  n1_.AdvanceTime(50);
  n1_.AdvanceTime(50);
  Lacks(3, round());
  EXPECT_TRUE(n3().needs_rollback_notice());
}

// n3 has its right disk back, and an operator takes its vote. Then the disk is rolled back again.
TEST_F(RollbackLeader, ToleratesASecondRollbackOfAFormerVoter) {
  LacksAndIsFoundOut();
  n1_.AdvanceTime(50);
  n1_.Receive(kN3, MakeAppendReply(Term(2), round(), AppendAccepted{Index(4)}));
  ASSERT_FALSE(n3().needs_rollback_notice());
  n1_.Receive(kN2, MakeAppendReply(Term(2), round(), AppendAccepted{Index(4)}));
  n1_.Perform([](Raft* raft, Time now) {
    raft->SetTargetMembership(now, ParseTargetMembership("n1 n2 (n3)"));
  });
  for (int beats = 0; beats < 4; ++beats) {
    n1_.AdvanceTime(50);
    n1_.Persist();
    for (const Member& peer : {kN2, kN3}) {
      n1_.Receive(peer,
                  MakeAppendReply(Term(2), round(), AppendAccepted{n1_.raft().log().last_index()}));
    }
  }
  ASSERT_EQ(FormatMembers(*n1_.raft().log().configuration()), "n1 n2 (n3)");
  n1_.AdvanceTime(50);
  Lacks(n3().match_index().value(), round());
  EXPECT_TRUE(n1_.raft().is_leader());
  EXPECT_EQ(n3().match_index(), Index());
  EXPECT_FALSE(n3().needs_rollback_notice()) << "nothing is counted by it any more";
}

// The node may forget its votes, which are promises. A pre-vote promises nothing. Without it no
// node could stand when n3 has its right disk back and n2 is down.
TEST_F(RollbackLeader, CountsARolledBackPeersPreVoteAfterSteppingDown) {
  LacksAndIsFoundOut();
  while (n1_.raft().is_leader()) n1_.AdvanceTime(50);
  n1_.AdvanceTime(1'000);
  n1_.Receive(kN3, Vote{Term(2), ElectionKind::kPreVote, Term(3), true});
  EXPECT_EQ(n1_.raft().term(), Term(3));
}

TEST_F(RollbackLeader, LowersTheMatchIndexOfAnUnlistedNode) {
  n1_.Receive(kStrangerAsN3, MakeAppendReply(Term(2), 1, AppendAccepted{Index(3)}));
  ASSERT_FALSE(n1_.raft().CountsTowardQuorum(n3()));
  ASSERT_EQ(n3().match_index(), Index(3));
  n1_.AdvanceTime(50);
  n1_.Receive(kStrangerAsN3,
              MakeAppendReply(Term(2), round(), AppendConflict{Index(3), Term(), Index(2)}));
  EXPECT_EQ(n3().match_index(), Index());
  EXPECT_FALSE(n3().lost_entry());
  EXPECT_EQ(n3().next_index(), Index(2));
  EXPECT_EQ(n1_.CountMessages<RollbackNotice>(), 0u);
}

// --- While it is sent a snapshot ----------------------------------------------------------------

// n3 has acknowledged entry 3. Since then n1 has truncated its log after entry 6, and n3 is to be
// sent a snapshot.
class RollbackTransfer : public testing::Test {
 protected:
  RollbackTransfer()
      : n1_(RestoredState{{Term(1), {}}, {}, {}, {BootstrapEntry(), NoOpEntry(1, 2)}}, Keeps0()) {
    n1_.Elect();
    n1_.Persist();
    n1_.Receive(kN2, MakeAppendReply(Term(2), 1, AppendAccepted{Index(3)}));
    n1_.Receive(kN3, MakeAppendReply(Term(2), 1, AppendAccepted{Index(3)}));
    n1_.AdvanceTime(50);
    for (int i = 0; i < 3; ++i) n1_.Propose();
    n1_.Persist();
    n1_.Receive(kN2, MakeAppendReply(Term(2), round(), AppendAccepted{Index(6)}));
    n1_.Receive(kN3, MakeAppendReply(Term(2), round(), AppendConflict{Index(6), Term(), Index(5)}));
    EXPECT_FALSE(n3().lost_entry()) << "it has not acknowledged them";
    const Snapshot taken{At(2, 6), *n1_.raft().log().configuration(), 10, 7};
    n1_.Perform([&](Raft* raft, Time) { raft->AdoptSnapshot(taken); });
    for (int beats = 0; beats < 3; ++beats) {
      n1_.AdvanceTime(50);
      n1_.Receive(kN2, MakeAppendReply(Term(2), round(), AppendAccepted{Index(6)}));
    }
    n1_.AdvanceTime(50);
    EXPECT_NE(n3().snapshot_transfer(), nullptr);
  }

  static Options Keeps0() {
    Options options;
    options.keep_log_bytes = 0;
    options.max_log_bytes = 1;
    return options;
  }
  uint64_t round() { return n1_.LastMessage<AppendEntries>()->round; }
  const Progress& n3() { return n1_.raft().peers().back(); }

  NodeUnderTest n1_;
};

TEST_F(RollbackTransfer, DetectsRollbackDuringASnapshotTransfer) {
  n1_.Receive(kN3, MakeAppendReply(Term(2), round(), AppendConflict{Index(3), Term(), Index(2)}));
  EXPECT_EQ(n3().lost_entry(), At(2, 3));
  EXPECT_EQ(n3().snapshot_transfer(), nullptr);
}

// The log does not contain the entry any more, but the leader knows its term.
TEST_F(RollbackTransfer, ProbesTheLastAcknowledgedEntry) {
  EXPECT_EQ(n1_.LastMessage<AppendEntries>()->prev, At(2, 3)) << "to n3";
}

TEST_F(RollbackTransfer, IntactPeerConfirmsReads) {
  const uint64_t read = n1_.StartRead();
  n1_.AdvanceTime(50);
  n1_.Receive(kN3, MakeAppendReply(Term(2), round(), AppendAccepted{Index(3)}));
  EXPECT_TRUE(n1_.IsReadConfirmed(read));
  EXPECT_NE(n3().snapshot_transfer(), nullptr);
}

// --- The node that is told ----------------------------------------------------------------------

RollbackNotice Word(uint64_t term, LogPosition lost) { return {Term(term), 9, lost, BootId(5)}; }

// n1 follows n2 in term 2, up to index 3.
class RollbackFollower : public testing::Test {
 protected:
  RollbackFollower() : n1_(2, {BootstrapEntry(), NoOpEntry(1, 2), NoOpEntry(2, 3)}) {
    n1_.Receive(kN2, AppendEntries{Term(2), At(2, 3), {}, Index(2), 1, BootId(5)});
    n1_.Persist();
    n1_.ClearMessages();
  }

  NodeUnderTest n1_;
};

TEST_F(RollbackFollower, StopsAndStaysSilent) {
  n1_.Receive(kN3, RequestVote{ElectionKind::kElection, Term(2), At(2, 9)});
  n1_.ClearMessages();
  n1_.Receive(kN2, Word(2, At(2, 4)));
  EXPECT_EQ(n1_.raft().lost_entry(), At(2, 4));
  EXPECT_EQ(n1_.raft().deadline(), Time::Never());
  n1_.Receive(kN2, AppendEntries{Term(2), At(2, 3), {NoOpEntry(2, 4)}, Index(2), 10, BootId(5)});
  n1_.Receive(kN3, RequestVote{ElectionKind::kElection, Term(3), At(2, 9)});
  n1_.AdvanceTime(10'000);
  EXPECT_EQ(n1_.message_count(), 0u);
  EXPECT_EQ(n1_.raft().term(), Term(2));
  EXPECT_EQ(n1_.raft().log().last_index(), Index(3));
}

TEST_F(RollbackFollower, StopsOnANoticeFromANewerTerm) {
  n1_.Receive(kN3, Word(5, At(5, 4)));
  EXPECT_TRUE(n1_.raft().lost_entry());
}

TEST_F(RollbackFollower, RejectsTheNoticeIfItHasTheEntry) {
  n1_.Receive(kN2, Word(2, At(2, 3)));
  EXPECT_FALSE(n1_.raft().lost_entry());
  n1_.Persist();
  ASSERT_NE(n1_.LastSent<AppendReply>(), nullptr);
  EXPECT_EQ(*n1_.LastSent<AppendReply>(),
            (AppendReply{Term(2), {BootId(5), Term(2), 9}, AppendAccepted{Index(3)}}));
}

// In the newer term another leader may have replaced that entry.
TEST_F(RollbackFollower, IgnoresANoticeFromAStaleTerm) {
  n1_.Receive(kN3, Word(1, At(1, 4)));
  EXPECT_FALSE(n1_.raft().lost_entry());
  ASSERT_NE(n1_.LastMessage<NewerTerm>(), nullptr);
  EXPECT_EQ(*n1_.LastMessage<NewerTerm>(), NewerTerm{Term(2)});
}

TEST_F(RollbackFollower, IgnoresANoticeNotAddressedToItsIncarnation) {
  const Header header{kN2, {"n1", {}}, kCluster};
  n1_.Perform([&](Raft* raft, Time now) {
    const Body body = Word(2, At(2, 4));
    ASSERT_EQ(raft->AdmitMessage(now, header, &body), MessageAdmission::kAdmitted);
    raft->HandleMessage(now, header, body);
  });
  EXPECT_FALSE(n1_.raft().lost_entry());
}

// n1 joined later. Its disk was rolled back to when its log did not name it yet.
TEST(RollbackOfANewMember, IsAcceptedIfTheLogPredatesItsJoining) {
  NodeUnderTest n1(MakeRestoredState({MakeConfigurationEntry(1, 1, "n2 n3")}));
  ASSERT_TRUE(n1.raft().is_unlisted());
  n1.Receive(kN2, Word(1, At(1, 4)));
  EXPECT_EQ(n1.raft().lost_entry(), At(1, 4));
}

// --- Votes --------------------------------------------------------------------------------------

// n1 has voted for nobody in term 4 and follows n2. Then n3 asks for its vote. To forget the vote
// for its leader, n1 would have to forget the term, too.
TEST(FollowedLeader, IsPersistedAsTheVoteOfItsTerm) {
  NodeUnderTest n1(2, {BootstrapEntry(), NoOpEntry(1, 2)});
  n1.Receive(kN2, AppendEntries{Term(4), At(1, 2), {}, Index(2), 1, BootId(5)});
  ASSERT_EQ(n1.last_ready().records.size(), 1u) << "with the term, in one record";
  EXPECT_EQ(std::get<HardState>(n1.last_ready().records.front()), (HardState{Term(4), kN2}));
  n1.Receive(kN2, AppendEntries{Term(4), At(1, 2), {}, Index(2), 2, BootId(5)});
  EXPECT_TRUE(n1.last_ready().records.empty());
}

TEST(FollowedLeader, IsPersistedEvenIfTheTermIsUnchanged) {
  NodeUnderTest n1(4, {BootstrapEntry(), NoOpEntry(1, 2)});
  n1.Receive(kN2, AppendEntries{Term(4), At(1, 2), {}, Index(2), 1, BootId(5)});
  EXPECT_EQ(n1.raft().hard_state(), (HardState{Term(4), kN2}));
}

TEST(FollowedLeader, DoesNotChangeAVote) {
  NodeUnderTest n1(HardState{Term(4), kN3}, {BootstrapEntry(), NoOpEntry(1, 2)});
  n1.Receive(kN2, AppendEntries{Term(4), At(1, 2), {}, Index(2), 1, BootId(5)});
  EXPECT_EQ(n1.raft().hard_state(), (HardState{Term(4), kN3}));
}

// --- Entries that cannot be ---------------------------------------------------------------------

EntryRef OtherNoop(uint64_t term, uint64_t index) {
  return std::make_shared<const Entry>(Entry{{Term(term), Index(index)}, NoOp{TermStamp(77)}});
}

TEST_F(RollbackFollower, RejectsADifferentEntryWithTheSameTermAndIndex) {
  n1_.Receive(kN2, AppendEntries{Term(2), At(1, 2), {OtherNoop(2, 3)}, Index(2), 2, BootId(5)});
  EXPECT_EQ(n1_.message_count(), 0u);
  ASSERT_EQ(n1_.events().size(), 1u);
  EXPECT_EQ(n1_.events().front(), Event(RefusedConflictingEntry{"n2", At(2, 3)}));
  EXPECT_FALSE(n1_.last_ready().contradicted_index);
  n1_.Receive(kN2, AppendEntries{Term(2), At(1, 2), {NoOpEntry(2, 3)}, Index(2), 2, BootId(5)});
  EXPECT_EQ(n1_.CountMessages<AppendReply>(), 1u);
}

TEST_F(RollbackFollower, DetectsDifferentContentAtACommittedIndex) {
  n1_.Receive(kN2, AppendEntries{Term(2), At(1, 1), {OtherNoop(1, 2)}, Index(2), 2, BootId(5)});
  EXPECT_EQ(n1_.message_count(), 0u);
  EXPECT_EQ(n1_.last_ready().contradicted_index, Index(2));
}

TEST_F(RollbackFollower, DetectsADifferentTermAtACommittedIndex) {
  n1_.Receive(kN3, AppendEntries{Term(3), At(1, 1), {NoOpEntry(3, 2)}, Index(2), 2, BootId(5)});
  EXPECT_EQ(n1_.message_count(), 0u);
  EXPECT_EQ(n1_.last_ready().contradicted_index, Index(2));
}

TEST_F(RollbackFollower, DetectsADifferentPreviousTermAtACommittedIndex) {
  n1_.Receive(kN3, AppendEntries{Term(3), At(3, 2), {}, Index(2), 2, BootId(5)});
  EXPECT_EQ(n1_.message_count(), 0u) << "a conflict would make its log give way";
  EXPECT_EQ(n1_.last_ready().contradicted_index, Index(2));
}

TEST_F(RollbackFollower, DetectsADivergentSnapshot) {
  const Snapshot other{At(2, 2), *n1_.raft().log().configuration(), 10, 7};
  n1_.Receive(kN3, InstallSnapshot{Term(3), 2, {other, 0, {}}, BootId(5)});
  EXPECT_EQ(n1_.message_count(), 0u) << "it must not acknowledge that";
  EXPECT_EQ(n1_.last_ready().contradicted_index, Index(2));
}

}  // namespace
}  // namespace tidemark::raft
