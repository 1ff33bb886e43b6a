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
      : NodeUnderTest(LogOfMembers({Configured(1, 1, members)}, 1), {.fast_reads = true}) {
    Campaign();
    Hear(kN3, Vote{Term(1), ElectionKind::kPreVote, Term(2), true});
    Persist();
    for (const Member& voter : {kN2, kN3})
      Hear(voter, Vote{Term(2), ElectionKind::kElection, Term(2), true});
    Persist();
    if (commits) AllAcknowledge();
  }

  uint64_t round() const { return Last<AppendEntries>()->round; }
  void AllAcknowledge() {
    const AppendReply reply = Replied(Term(2), round(), Appended{raft().log().last_index()});
    for (const Member& voter : {kN2, kN3}) Hear(voter, reply);
  }
  FollowerState StateAt(uint64_t index) {
    const Log& log = raft().log();
    return {Term(2), kBootId, log.PositionAt(Index(index)), log.HashAt(Index(index))};
  }
  bool ConfirmsAtOnce(const Member& from, const FollowerState& state) {
    Do([&](Raft* raft, Time now) {
      EXPECT_EQ(raft->Admit(now, {from, kN1, kCluster}, nullptr), Admission::kAdmitted);
      last_read_ = raft->StartReadFor(now, from.id, state);
    });
    return Confirmed(last_read_);
  }
  uint64_t last_read() const { return last_read_; }

 private:
  uint64_t last_read_ = 0;
};

TEST(FastRead, IsConfirmedAtTheCommitIndexWithoutAMessage) {
  FastLeader n1;
  n1.Propose();
  n1.Forget();
  ASSERT_TRUE(n1.ConfirmsAtOnce(kN3, n1.StateAt(3)));
  EXPECT_EQ(n1.last().confirmed_reads[0].read_index, Index(2));
  EXPECT_EQ(n1.said(), 0u);
}

TEST(FastRead, TellsTheFollowerWhatIsCommittedWhileWritesAreInFlight) {
  FastLeader n1;
  n1.Propose();
  n1.Propose();
  n1.Persist();
  n1.Hear(kN2, Replied(Term(2), 1, Appended{Index(3)}));
  ASSERT_TRUE(n1.ConfirmsAtOnce(kN3, n1.StateAt(2)));
  EXPECT_EQ(n1.Last<CommitNotice>()->committed, At(2, 3));
}

TEST(FastRead, NeedsTheLeadersTermAndOtherwiseGetsARound) {
  for (const Term term : {Term(1), Term(3)}) {
    FastLeader n1;
    FollowerState state = n1.StateAt(2);
    state.term = term;
    EXPECT_FALSE(n1.ConfirmsAtOnce(kN3, state));
    n1.AllAcknowledge();
    EXPECT_TRUE(n1.Confirmed(n1.last_read()));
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
    ASSERT_TRUE(n1.raft().term_has_begun());
    EXPECT_FALSE(n1.ConfirmsAtOnce(kN3, n1.StateAt(2))) << members;
  }
}

TEST(FastRead, NeedsACommittedConfiguration) {
  FastLeader n1;
  n1.Do([](Raft* raft, Time now) { raft->SetMembership(now, WantedOf("n1 n2 (n3)")); });
  n1.Advance(50);
  ASSERT_EQ(n1.raft().log().configuration_index(), Index(3));
  EXPECT_FALSE(n1.ConfirmsAtOnce(kN2, n1.StateAt(3)));
}

TEST(FastRead, NeedsTheIncarnationThatVotes) {
  FastLeader n1;
  EXPECT_FALSE(n1.ConfirmsAtOnce(kN3Again, n1.StateAt(2)));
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
  n1.Advance(50);
  n1.Hear(kN3, Replied(Term(2), 2, Conflict{Index(2), Term(), Index(2)}));
  ASSERT_NE(n1.Last<Rollback>(), nullptr);
  EXPECT_FALSE(n1.ConfirmsAtOnce(kN3, n1.StateAt(2)));
}

TEST(FastRead, ConfirmsNoOtherRead) {
  FastLeader n1;
  const uint64_t other = n1.StartRead();
  ASSERT_TRUE(n1.ConfirmsAtOnce(kN3, n1.StateAt(2)));
  EXPECT_FALSE(n1.Confirmed(other));
}

TEST(FastRead, DoesNotKeepALeaderFromSteppingDown) {
  FastLeader n1;
  n1.Advance(400);
  ASSERT_TRUE(n1.ConfirmsAtOnce(kN3, n1.StateAt(2)));
  n1.Advance(200);
  EXPECT_FALSE(n1.raft().leads());
}

TEST(OverlappingRounds, ConfirmOnlyTheReadsThatCameBeforeThem) {
  FastLeader n1;
  const uint64_t first = n1.StartRead();
  const uint64_t second = n1.StartRead();
  EXPECT_EQ(n1.round(), 2u);
  n1.Advance(2);
  EXPECT_EQ(n1.round(), 3u);
  n1.Hear(kN2, Replied(Term(2), 2, Appended{Index(2)}));
  EXPECT_TRUE(n1.Confirmed(first));
  EXPECT_FALSE(n1.Confirmed(second));
  n1.AllAcknowledge();
  EXPECT_TRUE(n1.Confirmed(second));
}

TEST(OverlappingRounds, AreLimitedWhilePeersHang) {
  FastLeader n1;
  for (int i = 0; i < 200; ++i) {
    n1.StartRead();
    n1.Advance(2);
  }
  EXPECT_LT(n1.round(), 80u);
}

}  // namespace
}  // namespace tidemark::raft
