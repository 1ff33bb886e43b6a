// Commit notices (docs/internals/consensus.md), which are not answered.
#include <cstdint>

#include "gtest/gtest.h"
#include "node/raft/messages.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::raft {
namespace {

// --- At a follower -------------------------------------------------------------------------------

class CommitNotices : public ::testing::Test {
 protected:
  // n1 follows n2 in term 2. Its entry of term 1 at index 2 may differ from the leader's.
  CommitNotices() : n1_(2, {BootstrapEntry(), NoOpEntry(1, 2)}) {
    n1_.Receive(kN2, MakeAppendEntries(2, {Term(1), Index(1)}, {}));
    n1_.Persist();
    n1_.ClearMessages();
  }

  NodeUnderTest n1_;
};

TEST_F(CommitNotices, AdvanceTheCommitIndexWithoutAReply) {
  n1_.Receive(kN2, CommitNotice{Term(2), {Term(1), Index(2)}});
  n1_.Persist();
  EXPECT_EQ(n1_.raft().commit_index(), Index(2));
  EXPECT_EQ(n1_.message_count(), 0u);
}

TEST_F(CommitNotices, AreIgnoredForAMissingEntry) {
  n1_.Receive(kN2, CommitNotice{Term(2), {Term(2), Index(3)}});
  EXPECT_EQ(n1_.raft().commit_index(), Index(0));
  EXPECT_EQ(n1_.message_count(), 0u);
}

// This node's entry 2 is of term 1. The leader has committed another one there.
TEST_F(CommitNotices, AreIgnoredIfTheEntryHasAnotherTerm) {
  n1_.Receive(kN2, CommitNotice{Term(2), {Term(2), Index(2)}});
  EXPECT_EQ(n1_.raft().commit_index(), Index(0));
}

TEST_F(CommitNotices, EstablishTheSenderAsLeader) {
  n1_.Receive(kN2, CommitNotice{Term(3), {Term(1), Index(1)}});
  EXPECT_EQ(n1_.raft().term(), Term(3));
  EXPECT_EQ(n1_.raft().leader(), "n2");
  EXPECT_EQ(n1_.raft().commit_index(), Index(1));
}

TEST_F(CommitNotices, StaleLeaderGetsTheNewerTerm) {
  n1_.Receive(kN3, CommitNotice{Term(1), {Term(1), Index(2)}});
  n1_.Persist();
  ASSERT_NE(n1_.LastMessage<NewerTerm>(), nullptr);
  EXPECT_EQ(*n1_.LastMessage<NewerTerm>(), NewerTerm{Term(2)});
  EXPECT_EQ(n1_.raft().commit_index(), Index(0));
}

// --- At a leader ---------------------------------------------------------------------------------

class CommitsAnnounced : public ::testing::Test {
 protected:
  // n1 leads in term 2 and has committed its first entry, which n2 has acknowledged.
  CommitsAnnounced() : n1_(1, {BootstrapEntry()}) {
    n1_.Elect();
    n1_.Persist();
    Acknowledge(kN2, 2);
    n1_.ClearMessages();
  }

  void Acknowledge(const Member& peer, uint64_t index) {
    const auto& append = *n1_.LastMessage<AppendEntries>();
    n1_.Receive(peer, AppendReply{Term(2), EchoOf(append), AppendAccepted{Index(index)}});
  }

  NodeUnderTest n1_;
};

TEST_F(CommitsAnnounced, NotifiesIdleFollowersImmediately) {
  n1_.Propose();
  n1_.Persist();
  EXPECT_EQ(n1_.CountMessages<CommitNotice>(), 0u);
  EXPECT_EQ(n1_.CountMessages<AppendEntries>(), 2u);
  Acknowledge(kN2, 3);
  EXPECT_EQ(n1_.CountMessages<CommitNotice>(), 2u);
  EXPECT_EQ(n1_.CountMessages<AppendEntries>(), 2u);
  EXPECT_EQ(*n1_.LastMessage<CommitNotice>(),
            (CommitNotice{Term(2), {Term(2), Index(3)}, n1_.raft().log().HashAt(Index(3))}));
  // Only once.
  Acknowledge(kN3, 3);
  EXPECT_EQ(n1_.message_count(), 4u);
}

TEST_F(CommitsAnnounced, PiggybacksTheCommitIndexOnEntries) {
  n1_.Propose();
  n1_.Persist();
  n1_.Propose();
  n1_.Persist();
  Acknowledge(kN2, 3);
  EXPECT_EQ(n1_.raft().commit_index(), Index(3));
  EXPECT_EQ(n1_.CountMessages<CommitNotice>(), 0u) << "4 is under way: what commits it says both";
  Acknowledge(kN2, 4);
  EXPECT_EQ(n1_.CountMessages<CommitNotice>(), 2u);
  n1_.ClearMessages();
  n1_.Propose();
  EXPECT_EQ(n1_.LastMessage<AppendEntries>()->commit_index, Index(4));
}

TEST_F(CommitsAnnounced, NotifiesOnRequestDespiteEntriesInFlight) {
  n1_.Propose();
  n1_.Persist();
  n1_.Propose();
  n1_.Persist();
  Acknowledge(kN2, 3);
  n1_.Perform([](Raft* raft, Time) {
    EXPECT_TRUE(raft->TryNotifyCommitted("n2", Index(3)));
    EXPECT_FALSE(raft->TryNotifyCommitted("n3", Index(3))) << "it may not have the entry yet";
  });
  EXPECT_EQ(n1_.CountMessages<CommitNotice>(), 1u);
}

TEST_F(CommitsAnnounced, HeartbeatsRepeatTheCommitIndex) {
  n1_.Propose();
  n1_.Persist();
  Acknowledge(kN2, 3);
  n1_.ClearMessages();
  // n2 has just been sent entries and has answered. It is sent every other heartbeat.
  n1_.AdvanceTime(50);
  EXPECT_EQ(n1_.CountMessages<AppendEntries>(), 1u);
  n1_.AdvanceTime(50);
  EXPECT_EQ(n1_.CountMessages<AppendEntries>(), 3u);
  EXPECT_EQ(n1_.LastMessage<AppendEntries>()->commit_index, Index(3));
}

// --- Heartbeats ----------------------------------------------------------------------------------

TEST_F(CommitsAnnounced, SkipsNoHeartbeatWhileAReadWaits) {
  n1_.AdvanceTime(50);
  Acknowledge(kN2, 2);
  Acknowledge(kN3, 2);
  n1_.Propose();
  n1_.Persist();
  Acknowledge(kN2, 3);
  Acknowledge(kN3, 3);
  n1_.StartRead();
  n1_.ClearMessages();
  n1_.AdvanceTime(50);
  EXPECT_EQ(n1_.CountMessages<AppendEntries>(), 2u);
}

TEST_F(CommitsAnnounced, SkipsNoHeartbeatWithAShortElectionTimeout) {
  Options options;
  options.heartbeat = Duration::Millis(60);
  NodeUnderTest n1(RestoredState{{Term(1), {}}, {}, {}, {BootstrapEntry()}}, options);
  n1.Elect();
  n1.Persist();
  n1.Receive(kN2, MakeAppendReply(Term(2), n1.LastMessage<AppendEntries>()->round,
                                  AppendAccepted{Index(2)}));
  n1.ClearMessages();
  n1.AdvanceTime(60);
  EXPECT_EQ(n1.CountMessages<AppendEntries>(), 2u);
}

// --- What a read asks ----------------------------------------------------------------------------

TEST_F(CommitsAnnounced, AsksNoMorePeersForAReadThanAQuorumNeeds) {
  n1_.AdvanceTime(50);
  Acknowledge(kN2, 2);
  Acknowledge(kN3, 2);
  n1_.ClearMessages();
  const uint64_t read = n1_.StartRead();
  EXPECT_EQ(n1_.CountMessages<AppendEntries>(), 1u);
  // n2 does not answer. The next heartbeat asks both, and n3's answer confirms the read.
  n1_.AdvanceTime(50);
  EXPECT_EQ(n1_.CountMessages<AppendEntries>(), 3u);
  EXPECT_FALSE(n1_.IsReadConfirmed(read));
  Acknowledge(kN3, 2);
  EXPECT_TRUE(n1_.IsReadConfirmed(read));
  // From now on n3 is asked.
  n1_.ClearMessages();
  const uint64_t next = n1_.StartRead();
  ASSERT_EQ(n1_.CountMessages<AppendEntries>(), 1u);
  ASSERT_EQ(n1_.last_ready().immediate_messages.size(), 1u);
  EXPECT_EQ(n1_.last_ready().immediate_messages[0].header.to, kN3) << "n2 is silent";
  Acknowledge(kN3, 2);
  EXPECT_TRUE(n1_.IsReadConfirmed(next));
}

}  // namespace
}  // namespace tidemark::raft
