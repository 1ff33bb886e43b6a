// Rounds, and what an answer must repeat to count (docs/internals/consensus.md, rounds). One node
// is real.
#include "node/raft/heartbeat_rounds.h"

#include <cstdint>
#include <optional>
#include <string>

#include "gtest/gtest.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::raft {
namespace {

constexpr Time Ms(int64_t ms) { return Time() + Duration::Millis(ms); }

// --- When a round began -------------------------------------------------------------------------

TEST(Rounds, KnowWhenEachBegan) {
  HeartbeatRounds rounds(Duration::Millis(500), Duration::Millis(5));
  EXPECT_EQ(rounds.StartTimeOf(1), std::nullopt);
  rounds.StartRound(Ms(100));
  rounds.StartRound(Ms(150));
  EXPECT_EQ(rounds.last_round(), 2u);
  EXPECT_EQ(rounds.StartTimeOf(0), std::nullopt);
  EXPECT_EQ(rounds.StartTimeOf(1), Ms(100));
  EXPECT_EQ(rounds.StartTimeOf(2), Ms(150));
  EXPECT_EQ(rounds.StartTimeOf(3), std::nullopt) << "it has not begun";
}

TEST(Rounds, ForgetOldStartTimes) {
  HeartbeatRounds rounds(Duration::Millis(500), Duration::Millis(5));
  rounds.StartRound(Ms(100));
  rounds.StartRound(Ms(200));
  rounds.StartRound(Ms(600));
  EXPECT_EQ(rounds.StartTimeOf(1), Ms(100));
  rounds.StartRound(Ms(650));
  EXPECT_EQ(rounds.StartTimeOf(1), std::nullopt);
  EXPECT_EQ(rounds.StartTimeOf(2), Ms(200));
}

TEST(Rounds, CloseRoundsShareTheEarliestStartTime) {
  HeartbeatRounds rounds(Duration::Millis(500), Duration::Millis(5));
  for (int64_t ms = 0; ms < 10; ++ms) rounds.StartRound(Ms(ms));
  EXPECT_EQ(rounds.StartTimeOf(5), Ms(0));
  EXPECT_EQ(rounds.StartTimeOf(6), Ms(5));
  EXPECT_EQ(rounds.StartTimeOf(10), Ms(5));
}

// --- What a leader takes for an answer ----------------------------------------------------------

// n1 leads in term 3, and has led in term 2 before. No other node has its entries, which end at
// index 4. A read waits for round `round_`.
class Answers : public testing::Test {
 protected:
  Answers() : n1_(1, {BootstrapEntry(), NoOpEntry(1, 2)}) {
    n1_.Elect();
    n1_.Persist();
    n1_.Receive(kN2, NewerTerm{Term(2)});
    while (n1_.raft().is_leader()) n1_.AdvanceTime(50);
    n1_.Elect();
    n1_.Persist();
    n1_.Receive(kN2, MakeAppendReply(Term(3), 1, AppendAccepted{Index(2)}));
    n1_.Receive(kN3, MakeAppendReply(Term(3), 1, AppendAccepted{Index(2)}));
    read_ = n1_.StartRead();
    round_ = n1_.LastSent<AppendEntries>()->round;
  }

  RoundEcho Echo() const { return {kBootId, Term(3), round_}; }
  const Progress& n2() { return n1_.raft().peers().front(); }
  void ExpectNothingComesOf(const RoundEcho& echo, Term own = Term(3)) {
    const Time heard = n2().last_confirmed_at();
    const Time answered = n2().last_reply_at();
    const Index next = n2().next_index();
    n1_.AdvanceTime(20);
    n1_.Receive(kN2, AppendReply{own, echo, AppendAccepted{Index(4)}});
    n1_.Receive(kN2, AppendReply{own, echo, AppendConflict{Index(4), Term(), Index(3)}});
    EXPECT_FALSE(n1_.IsReadConfirmed(read_));
    EXPECT_EQ(n1_.raft().commit_index(), Index());
    EXPECT_EQ(n2().match_index(), Index(2));
    EXPECT_EQ(n2().next_index(), next);
    EXPECT_EQ(n2().last_confirmed_at(), heard);
    EXPECT_EQ(n2().last_reply_at(), answered);
    EXPECT_TRUE(n1_.raft().is_leader());
  }

  NodeUnderTest n1_;
  uint64_t read_ = 0;
  uint64_t round_ = 0;
};

TEST_F(Answers, CountForTheCurrentTermAndBoot) {
  n1_.Receive(kN2, AppendReply{Term(3), Echo(), AppendAccepted{Index(4)}});
  EXPECT_EQ(n1_.raft().commit_index(), Index(4));
  EXPECT_TRUE(n1_.IsReadConfirmed(read_));
}

TEST_F(Answers, AreIgnoredForAFormerTerm) { ExpectNothingComesOf({kBootId, Term(2), round_}); }

TEST_F(Answers, AreIgnoredForAFutureTerm) { ExpectNothingComesOf({kBootId, Term(4), round_}); }

TEST_F(Answers, AreIgnoredForAnotherBoot) {
  ExpectNothingComesOf({BootId(0x1ff), Term(3), round_});
}

TEST_F(Answers, AreIgnoredFromAPeerInAnOlderTerm) { ExpectNothingComesOf(Echo(), Term(2)); }

TEST_F(Answers, AreIgnoredForAFutureRound) { ExpectNothingComesOf({kBootId, Term(3), round_ + 1}); }

TEST_F(Answers, HigherTermDeposesTheLeaderAndConfirmsNothing) {
  n1_.Receive(kN2, AppendReply{Term(4), Echo(), AppendAccepted{Index(4)}});
  EXPECT_FALSE(n1_.raft().is_leader());
  EXPECT_EQ(n1_.raft().term(), Term(4));
  EXPECT_EQ(n1_.raft().commit_index(), Index());
  EXPECT_FALSE(n1_.IsReadConfirmed(read_));
}

TEST_F(Answers, NewerTermMessageDeposesTheLeader) {
  n1_.Receive(kN2, NewerTerm{Term(3)});
  EXPECT_TRUE(n1_.raft().is_leader()) << "that is its own";
  n1_.Receive(kN2, NewerTerm{Term(4)});
  EXPECT_FALSE(n1_.raft().is_leader());
  EXPECT_EQ(n1_.raft().term(), Term(4));
}

// --- CheckQuorum --------------------------------------------------------------------------------

// n1 leads, and a round begins each 50 ms.
class QuorumCheck : public testing::Test {
 protected:
  QuorumCheck() : n1_(1, {BootstrapEntry()}) {
    n1_.Elect();
    n1_.Persist();
    for (int i = 0; i < 4; ++i) n1_.AdvanceTime(50);
    round_ = n1_.LastSent<AppendEntries>()->round;
  }
  void Hear(const Member& from, uint64_t round) {
    n1_.Receive(from, MakeAppendReply(n1_.raft().term(), round, AppendAccepted{Index(2)}));
  }
  int64_t MsUntilItStepsDown() {
    int64_t ms = 0;
    for (; n1_.raft().is_leader() && ms < 2'000; ms += 10) n1_.AdvanceTime(10);
    return ms;
  }

  NodeUnderTest n1_;
  uint64_t round_ = 0;
};

TEST_F(QuorumCheck, TimeoutCountsFromTheStartOfTheLastAnsweredRound) {
  Hear(kN2, round_);
  EXPECT_EQ(MsUntilItStepsDown(), 500);
}

TEST_F(QuorumCheck, IsNotProlongedByTheTimeThatAnAnswerTook) {
  const uint64_t answered = round_;
  for (int i = 0; i < 5; ++i) n1_.AdvanceTime(50);
  for (int i = 0; i < 10; ++i) Hear(kN2, answered);
  EXPECT_EQ(MsUntilItStepsDown(), 250) << "the round began 250 ms ago";
}

TEST_F(QuorumCheck, IsNotProlongedByAlternatingIncarnations) {
  for (int i = 0; i < 40 && n1_.raft().is_leader(); ++i) {
    n1_.Receive({"n2", Incarnation(99)}, BootstrapWanted{{"n1", "n2", "n3"}});
    n1_.Receive(kN2, BootstrapWanted{{"n1", "n2", "n3"}});
    n1_.AdvanceTime(50);
  }
  EXPECT_FALSE(n1_.raft().is_leader());
}

// --- What a follower answers --------------------------------------------------------------------

const Snapshot kFile{At(2, 9), {kCluster, {kN1, kN2, kN3}}, 100, 7};

InstallSnapshot Chunk(uint64_t term, uint64_t probe, BootId boot_id, uint64_t offset,
                      uint64_t bytes) {
  return {Term(term), probe, {kFile, offset, std::string(bytes, 'x')}, boot_id};
}

constexpr BootId kBootIdOfN2(0x2fe);
constexpr BootId kBootIdOfN3(0x3fe);

TEST(Echo, IdentifiesTheAnsweredMessage) {
  NodeUnderTest n1(2, {BootstrapEntry()});
  n1.Receive(kN2, AppendEntries{Term(3), At(1, 1), {NoOpEntry(3, 2)}, Index(1), 41, kBootIdOfN2});
  EXPECT_EQ(n1.LastMessage<AppendReply>()->echo, (RoundEcho{kBootIdOfN2, Term(3), 41}));
  n1.Receive(kN2, AppendEntries{Term(3), At(3, 7), {}, Index(1), 42, kBootIdOfN2});
  EXPECT_EQ(n1.LastMessage<AppendReply>()->echo, (RoundEcho{kBootIdOfN2, Term(3), 42}));
  n1.Receive(kN2, Chunk(3, 43, kBootIdOfN2, 0, 0));
  EXPECT_EQ(n1.LastMessage<InstallReply>()->echo, (ProbeEcho{kBootIdOfN2, Term(3), 43}));
}

TEST(Echo, IsNotGivenToALeaderOfAnOlderTerm) {
  NodeUnderTest n1(3, {BootstrapEntry()});
  n1.Receive(kN2, AppendEntries{Term(2), At(1, 1), {}, Index(1), 41, kBootIdOfN2});
  n1.Receive(kN2, Chunk(2, 41, kBootIdOfN2, 0, 0));
  EXPECT_EQ(n1.message_count(), 2u);
  EXPECT_EQ(n1.CountMessages<NewerTerm>(), 2u);
}

// n2 leads in term 3 and has sent a chunk, which the disk has not written yet.
class Later : public testing::Test {
 protected:
  Later() : n1_(2, {BootstrapEntry()}) {
    n1_.Receive(kN2, Chunk(3, 41, kBootIdOfN2, 0, 100));
    n1_.ClearMessages();
  }
  void Written() {
    n1_.Perform([&](Raft* raft, Time) { raft->OnChunkWritten(kFile, 100, true); });
  }
  void Installed() {
    n1_.Perform([&](Raft* raft, Time now) { raft->OnSnapshotInstalled(now, kFile); });
  }

  NodeUnderTest n1_;
};

TEST_F(Later, TheLeaderThatAskedIsAnswered) {
  Written();
  EXPECT_EQ(n1_.LastMessage<InstallReply>()->echo, (ProbeEcho{kBootIdOfN2, Term(3), 41}));
  Installed();
  EXPECT_EQ(n1_.LastMessage<AppendReply>()->echo, (RoundEcho{kBootIdOfN2, Term(3), 0}));
}

TEST_F(Later, TheLastProbeOfThatLeaderIsAnswered) {
  n1_.Receive(kN2, Chunk(3, 43, kBootIdOfN2, 0, 0));
  n1_.Receive(kN2, Chunk(3, 42, kBootIdOfN2, 0, 0));
  Written();
  EXPECT_EQ(n1_.LastMessage<InstallReply>()->echo, (ProbeEcho{kBootIdOfN2, Term(3), 43}));
}

TEST_F(Later, AnotherLeaderIsNotAnswered) {
  n1_.Receive(kN3, AppendEntries{Term(4), At(1, 1), {}, Index(1), 90, kBootIdOfN3});
  n1_.ClearMessages();
  Written();
  Installed();
  EXPECT_EQ(n1_.message_count(), 0u) << "n3 has asked nothing of it";
}

TEST_F(Later, NobodyIsAnsweredOnceANewerTermHasBegun) {
  n1_.Receive(kN3, NewerTerm{Term(4)});
  Written();
  Installed();
  EXPECT_EQ(n1_.message_count(), 0u);
}

TEST_F(Later, TheSameNameInALaterTermIsNotAnswered) {
  n1_.Receive(kN2, AppendEntries{Term(4), At(1, 1), {}, Index(1), 1, kBootIdOfN2});
  n1_.ClearMessages();
  Written();
  Installed();
  EXPECT_EQ(n1_.message_count(), 0u) << "its probes began anew";
}

TEST_F(Later, TheMostRecentSenderIsAnswered) {
  n1_.Receive(kN3, Chunk(4, 2, kBootIdOfN3, 100, 0));
  n1_.ClearMessages();
  Written();
  EXPECT_EQ(n1_.LastMessage<InstallReply>()->echo, (ProbeEcho{kBootIdOfN3, Term(4), 2}));
  Installed();
  EXPECT_EQ(n1_.LastMessage<AppendReply>()->echo, (RoundEcho{kBootIdOfN3, Term(4), 0}));
}

}  // namespace
}  // namespace tidemark::raft
