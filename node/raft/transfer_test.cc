// A leader hands its leadership over (docs/internals/consensus.md, handing over). One node, n1, is
// real.
#include <cstdint>
#include <variant>

#include "gtest/gtest.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::raft {
namespace {

// n1 leads in term 2. n2 and n3 have everything up to entry 2, and nobody has entry 3 yet.
class TransferringLeader : public testing::Test {
 protected:
  TransferringLeader() : n1_(1, {BootstrapEntry()}) {
    n1_.Elect();
    n1_.Persist();
    Acknowledge(kN2, 2);
    Acknowledge(kN3, 2);
    n1_.Propose();
    n1_.Persist();
    n1_.ClearMessages();
  }

  void Acknowledge(const Member& peer, uint64_t match) {
    n1_.Receive(peer, MakeAppendReply(Term(2), round(), AppendAccepted{Index(match)}));
  }
  uint64_t round() {
    if (const auto* append = n1_.LastMessage<AppendEntries>()) round_ = append->round;
    return round_;
  }
  bool HandsOver(const NodeId& to) {
    bool does = false;
    n1_.Perform([&](Raft* raft, Time now) { does = raft->TransferLeadership(now, to); });
    return does;
  }
  void Transfer(const NodeId& to = "") { HandsOver(to); }
  NodeId successor() const {
    const auto* begun = std::get_if<TransferStarted>(&n1_.events().at(0));
    return begun == nullptr ? "" : begun->to;
  }
  bool transfers() { return n1_.raft().is_transferring(); }
  // Nobody takes over. n2 and n3 go on answering.
  void Fail() {
    for (int i = 0; i < 10; ++i) {
      n1_.AdvanceTime(50);
      Acknowledge(kN2, 3);
      Acknowledge(kN3, 3);
    }
  }

  NodeUnderTest n1_;
  uint64_t round_ = 0;
};

TEST_F(TransferringLeader, ChoosesTheVoterThatHasTheMostOfItsLog) {
  Acknowledge(kN3, 3);
  Transfer();
  EXPECT_EQ(successor(), "n3");
  ASSERT_NE(n1_.LastSent<TimeoutNow>(), nullptr);
  EXPECT_EQ(*n1_.LastSent<TimeoutNow>(), (TimeoutNow{Term(2), At(2, 3)}));
}

TEST_F(TransferringLeader, BringsItsSuccessorUpToDateFirst) {
  Transfer("n2");
  EXPECT_EQ(n1_.LastSent<TimeoutNow>(), nullptr) << "n2 would lose the election";
  Acknowledge(kN3, 3);
  EXPECT_EQ(n1_.LastSent<TimeoutNow>(), nullptr);
  Acknowledge(kN2, 3);
  Acknowledge(kN2, 3);
  EXPECT_EQ(n1_.CountMessages<TimeoutNow>(), 1u);
}

TEST_F(TransferringLeader, AbortsTheTransferAfterAnElectionTimeout) {
  Acknowledge(kN2, 3);
  Transfer("n2");
  n1_.AdvanceTime(49);
  EXPECT_TRUE(transfers());
  Fail();
  EXPECT_FALSE(transfers());
  ASSERT_TRUE(n1_.raft().is_leader());
  n1_.Propose();
  EXPECT_EQ(n1_.raft().log().last_index(), Index(4));
}

TEST_F(TransferringLeader, AsksAnotherNodeTheNextTime) {
  Acknowledge(kN2, 3);
  Transfer();
  EXPECT_EQ(successor(), "n2");
  Fail();
  Transfer();
  EXPECT_EQ(successor(), "n3");
}

// Writes wait for an election timeout each time.
TEST_F(TransferringLeader, DoesNotAskTheSameNodeAgainAtOnce) {
  Acknowledge(kN2, 3);
  Transfer("n2");
  Fail();
  for (int i = 0; i < 5; ++i) {
    EXPECT_TRUE(HandsOver("n2")) << "it may still obey";
    EXPECT_FALSE(transfers());
    Fail();
  }
  for (int i = 0; i < 15; ++i) Fail();
  EXPECT_TRUE(HandsOver("n2"));
  EXPECT_TRUE(transfers());
}

// A node that is asked and then hangs may obey as soon as it goes on.
TEST_F(TransferringLeader, IsNotSureOfANodeThatItNoLongerHears) {
  Acknowledge(kN2, 3);
  Transfer("n2");
  for (int i = 0; i < 20; ++i) {
    n1_.AdvanceTime(50);
    Acknowledge(kN3, 3);
    EXPECT_TRUE(HandsOver("n2"));
  }
  EXPECT_FALSE(transfers());
  EXPECT_FALSE(HandsOver("n9"));
}

TEST_F(TransferringLeader, DoesNotChooseAnUnreachablePeer) {
  n1_.AdvanceTime(300);
  Acknowledge(kN3, 2);
  n1_.AdvanceTime(300);
  Transfer();
  EXPECT_EQ(successor(), "n3");
}

TEST_F(TransferringLeader, DoesNotChooseANonVoter) {
  n1_.Receive({"n2", Incarnation(99)}, MakeAppendReply(Term(2), 1, AppendAccepted{Index(3)}));
  Transfer("n2");
  EXPECT_FALSE(transfers());
  Transfer("n1");
  EXPECT_FALSE(transfers());
  Transfer();
  EXPECT_EQ(successor(), "n3");
}

TEST_F(TransferringLeader, VotesForItsSuccessor) {
  Acknowledge(kN2, 3);
  Transfer("n2");
  n1_.Receive(kN2, RequestVote{ElectionKind::kTransfer, Term(3), At(2, 3)});
  EXPECT_FALSE(n1_.raft().is_leader());
  n1_.Persist();
  ASSERT_NE(n1_.LastSent<Vote>(), nullptr);
  EXPECT_TRUE(n1_.LastSent<Vote>()->granted);
}

// n1 follows n2 in term 2 and has its whole log, which ends with entry 2.
class Successor : public testing::Test {
 protected:
  explicit Successor(Member self = kN1) : n1_({Term(2), {}}, {BootstrapEntry()}, self) {
    n1_.Receive(kN2, MakeAppendEntries(2, At(1, 1), {NoOpEntry(2, 2)}, 1));
    n1_.Persist();
    n1_.ClearMessages();
  }
  void TimeOut(uint64_t term, LogPosition last) { n1_.Receive(kN2, TimeoutNow{Term(term), last}); }
  void ExpectFollowsOn() {
    n1_.Persist();
    EXPECT_EQ(n1_.CountMessages<RequestVote>(), 0u);
    EXPECT_EQ(n1_.raft().leader(), "n2");
    EXPECT_EQ(n1_.raft().term(), Term(2));
  }
  NodeUnderTest n1_;
};

TEST_F(Successor, CampaignsImmediatelyWithoutPreVote) {
  TimeOut(2, At(2, 2));
  EXPECT_EQ(n1_.LastSent<RequestVote>(), nullptr) << "n1's own vote is not on disk";
  n1_.Persist();
  ASSERT_NE(n1_.LastSent<RequestVote>(), nullptr);
  EXPECT_EQ(*n1_.LastSent<RequestVote>(), (RequestVote{ElectionKind::kTransfer, Term(3), At(2, 2),
                                                       n1_.raft().log().RecentTermsAt(Index(2))}));
  n1_.Receive(kN3, Vote{Term(3), ElectionKind::kTransfer, Term(3), true});
  EXPECT_TRUE(n1_.raft().is_leader());
}

TEST_F(Successor, IgnoresARepeatedTimeoutNow) {
  TimeOut(2, At(2, 2));
  n1_.Persist();
  n1_.Receive(kN3, MakeAppendEntries(4, At(2, 2), {}, 2));  // n1 was not elected
  n1_.Persist();
  n1_.ClearMessages();
  TimeOut(2, At(2, 2));
  n1_.Persist();
  EXPECT_EQ(n1_.raft().leader(), "n3") << "a copy of n2's message has deposed n3";
  EXPECT_EQ(n1_.CountMessages<RequestVote>(), 0u);
  EXPECT_EQ(n1_.CountMessages<NewerTerm>(), 1u);
}

TEST_F(Successor, DoesNotCampaignIfItsLogDiffersFromTheLeaders) {
  TimeOut(2, At(2, 3));  // n1's disk was rolled back
  ExpectFollowsOn();
  n1_.Receive(kN2,
              MakeAppendEntries(2, At(2, 2), {NoOpEntry(2, 3)}, 2));  // n2 has given up and gone on
  n1_.Persist();
  TimeOut(2, At(2, 2));
  ExpectFollowsOn();
}

TEST_F(Successor, DoesNotCampaignIfItsStateDiverged) {
  n1_.Perform([](Raft* raft, Time now) { raft->EnterQuarantine(now); });
  TimeOut(2, At(2, 2));
  ExpectFollowsOn();
}

TEST_F(Successor, DoesNotCampaignIfItsDiskIsFull) {
  n1_.Perform([](Raft* raft, Time) { raft->SetFreeSpace(100, 0); });
  TimeOut(2, At(2, 2));
  ExpectFollowsOn();
}

TEST_F(Successor, DoesNotCampaignWithOnlyReservedSpace) {
  n1_.Perform([](Raft* raft, Time) { raft->SetFreeSpace(100, kReservedDiskBytes); });
  TimeOut(2, At(2, 2));
  ExpectFollowsOn();
}

class UnlistedSuccessor : public Successor {
 protected:
  UnlistedSuccessor() : Successor({"n1", Incarnation(99)}) {}
};

TEST_F(UnlistedSuccessor, DoesNotCampaign) {
  TimeOut(2, At(2, 2));
  ExpectFollowsOn();
}

// n1 hears its leader, so it would vote for nobody else.
TEST_F(Successor, IsElectedByNodesThatHearTheLeader) {
  n1_.Receive(kN3, RequestVote{ElectionKind::kElection, Term(3), At(2, 2)});
  n1_.Persist();
  EXPECT_FALSE(n1_.LastSent<Vote>()->granted);
  n1_.Receive(kN3, RequestVote{ElectionKind::kTransfer, Term(3), At(2, 2)});
  n1_.Persist();
  EXPECT_TRUE(n1_.LastSent<Vote>()->granted);
}

}  // namespace
}  // namespace tidemark::raft
