// A read index without a round, and rounds that overlap (docs/internals/consensus.md).
#include <string>

#include "gtest/gtest.h"
#include "node/raft/testing/members.h"

namespace tidemark::raft {
namespace {

// n1 leads these members in term 2, whose first entry has index 2.
class FastLeader : public NodeUnderTest {
 public:
  explicit FastLeader(const std::string& members = "n1 n2 n3", bool commits = true)
      : NodeUnderTest(MakeRestoredState({MakeConfigurationEntry(1, 1, members)}, 1),
                      {.fast_reads = true}) {
    Campaign();
    Receive(kN3, Vote{Term(1), ElectionKind::kPreVote, Term(2), true});
    Persist();
    for (const Member& voter : {kN2, kN3}) {
      Receive(voter, Vote{Term(2), ElectionKind::kElection, Term(2), true});
    }
    Persist();
    if (commits) AllAcknowledge();
  }

  uint64_t round() const { return LastMessage<AppendEntries>()->round; }
  void AllAcknowledge() {
    const AppendReply reply =
        MakeAppendReply(Term(2), round(), AppendAccepted{raft().log().last_index()});
    for (const Member& voter : {kN2, kN3}) Receive(voter, reply);
  }
  FollowerState StateAt(uint64_t index) {
    const Log& log = raft().log();
    return {Term(2), kBootId, log.PositionAt(Index(index)), log.HashAt(Index(index))};
  }
  bool ConfirmsAtOnce(const Member& from, const FollowerState& state) {
    Perform([&](Raft* raft, Time now) {
      EXPECT_EQ(raft->AdmitMessage(now, {from, kN1, kCluster}, nullptr),
                MessageAdmission::kAdmitted);
      last_read_ = raft->StartReadForPeer(now, from.id, state);
    });
    return IsReadConfirmed(last_read_);
  }
  uint64_t last_read() const { return last_read_; }

 private:
  uint64_t last_read_ = 0;
};

TEST(FastRead, IsConfirmedAtTheCommitIndexWithoutAMessage) {
  FastLeader n1;
  n1.Propose();
  n1.ClearMessages();
  ASSERT_TRUE(n1.ConfirmsAtOnce(kN3, n1.StateAt(3)));
  EXPECT_EQ(n1.last_ready().confirmed_reads[0].read_index, Index(2));
  EXPECT_EQ(n1.message_count(), 0u);
}

TEST(FastRead, TellsTheFollowerWhatIsCommittedWhileWritesAreInFlight) {
  FastLeader n1;
  n1.Propose();
  n1.Propose();
  n1.Persist();
  n1.Receive(kN2, MakeAppendReply(Term(2), 1, AppendAccepted{Index(3)}));
  ASSERT_TRUE(n1.ConfirmsAtOnce(kN3, n1.StateAt(2)));
  EXPECT_EQ(n1.LastMessage<CommitNotice>()->committed_entry, At(2, 3));
}

TEST(FastRead, NeedsTheLeadersTermAndOtherwiseGetsARound) {
  for (const Term term : {Term(1), Term(3)}) {
    FastLeader n1;
    FollowerState state = n1.StateAt(2);
    state.term = term;
    EXPECT_FALSE(n1.ConfirmsAtOnce(kN3, state));
    n1.AllAcknowledge();
    EXPECT_TRUE(n1.IsReadConfirmed(n1.last_read()));
  }
}

TEST(FastRead, NeedsTheLeadersBootId) {
  FastLeader n1;
  FollowerState state = n1.StateAt(2);
  state.leader_boot_id = BootId(7);
  EXPECT_FALSE(n1.ConfirmsAtOnce(kN3, state));
}

TEST(FastRead, NeedsTheFirstEntryOfTheTermCommitted) {
  FastLeader n1("n1 n2 n3", /*commits=*/false);
  EXPECT_FALSE(n1.ConfirmsAtOnce(kN3, n1.StateAt(2)));
}

TEST(FastRead, NeedsTheTwoToBeAQuorum) {
  for (const char* members : {"n1 n2 (n3)", "n1 n2 n3 n4", "n1 n2 n3 n4 n5"}) {
    FastLeader n1(members);
    ASSERT_TRUE(n1.raft().has_committed_in_term());
    EXPECT_FALSE(n1.ConfirmsAtOnce(kN3, n1.StateAt(2))) << members;
  }
}

TEST(FastRead, NeedsACommittedConfiguration) {
  FastLeader n1;
  n1.Perform([](Raft* raft, Time now) {
    raft->SetTargetMembership(now, ParseTargetMembership("n1 n2 (n3)"));
  });
  n1.AdvanceTime(50);
  ASSERT_EQ(n1.raft().log().configuration_index(), Index(3));
  EXPECT_FALSE(n1.ConfirmsAtOnce(kN2, n1.StateAt(3)));
}

TEST(FastRead, NeedsTheIncarnationThatVotes) {
  FastLeader n1;
  EXPECT_FALSE(n1.ConfirmsAtOnce(kN3NewIncarnation, n1.StateAt(2)));
}

TEST(FastRead, NeedsWhatTheSenderHasAcknowledged) {
  FastLeader n1;
  EXPECT_FALSE(n1.ConfirmsAtOnce(kN3, n1.StateAt(1)));
}

TEST(FastRead, NeedsALastEntryOfTheLeadersHistory) {
  FastLeader n1;
  const HistoryHash hash = n1.StateAt(2).last_hash;
  EXPECT_FALSE(n1.ConfirmsAtOnce(kN3, {Term(2), kBootId, At(1, 2), hash}));
  EXPECT_FALSE(n1.ConfirmsAtOnce(kN3, {Term(2), kBootId, At(2, 9), hash}));
  EXPECT_FALSE(n1.ConfirmsAtOnce(kN3, {Term(2), kBootId, At(2, 2), HistoryHash(7)}));
}

TEST(FastRead, NeedsASenderThatWasNotRolledBack) {
  FastLeader n1;
  n1.AdvanceTime(50);
  n1.Receive(kN3, MakeAppendReply(Term(2), 2, AppendConflict{Index(2), Term(), Index(2)}));
  ASSERT_NE(n1.LastMessage<RollbackNotice>(), nullptr);
  EXPECT_FALSE(n1.ConfirmsAtOnce(kN3, n1.StateAt(2)));
}

TEST(FastRead, ConfirmsNoOtherRead) {
  FastLeader n1;
  const uint64_t other = n1.StartRead();
  ASSERT_TRUE(n1.ConfirmsAtOnce(kN3, n1.StateAt(2)));
  EXPECT_FALSE(n1.IsReadConfirmed(other));
}

TEST(FastRead, DoesNotKeepALeaderFromSteppingDown) {
  FastLeader n1;
  n1.AdvanceTime(400);
  ASSERT_TRUE(n1.ConfirmsAtOnce(kN3, n1.StateAt(2)));
  n1.AdvanceTime(200);
  EXPECT_FALSE(n1.raft().is_leader());
}

TEST(OverlappingRounds, ConfirmOnlyTheReadsThatCameBeforeThem) {
  FastLeader n1;
  const uint64_t first = n1.StartRead();
  const uint64_t second = n1.StartRead();
  EXPECT_EQ(n1.round(), 2u);
  n1.AdvanceTime(2);
  EXPECT_EQ(n1.round(), 3u);
  n1.Receive(kN2, MakeAppendReply(Term(2), 2, AppendAccepted{Index(2)}));
  EXPECT_TRUE(n1.IsReadConfirmed(first));
  EXPECT_FALSE(n1.IsReadConfirmed(second));
  n1.AllAcknowledge();
  EXPECT_TRUE(n1.IsReadConfirmed(second));
}

TEST(OverlappingRounds, AreLimitedWhilePeersHang) {
  FastLeader n1;
  for (int i = 0; i < 200; ++i) {
    n1.StartRead();
    n1.AdvanceTime(2);
  }
  EXPECT_LT(n1.round(), 80u);
}

}  // namespace
}  // namespace tidemark::raft
