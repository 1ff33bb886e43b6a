// Nodes that can do only a part of their work: because the disk is full, because the state differs
// from that of a majority, or because they are unlisted.
#include <cstdint>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::raft {
namespace {

const uint64_t kOne = DiskBytes(*NoOpEntry(1, 1));

void SetSpace(NodeUnderTest* node, uint64_t sequence, uint64_t bytes) {
  node->Perform([&](Raft* raft, Time) { raft->SetFreeSpace(sequence, bytes); });
}

Index Acknowledged(const NodeUnderTest& node) {
  return std::get<AppendAccepted>(node.LastMessage<AppendReply>()->result).match_index;
}

TEST(Room, SubtractsEntriesAppendedSinceTheDisksReport) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  n1.Elect();  // steps 1 and 2: its vote, its term's first entry
  EXPECT_TRUE(n1.raft().HasSpaceFor(uint64_t{1} << 60));
  SetSpace(&n1, 1, 3 * kOne);
  EXPECT_TRUE(n1.raft().HasSpaceFor(2 * kOne));
  EXPECT_FALSE(n1.raft().HasSpaceFor(2 * kOne + 1));
  SetSpace(&n1, 2, 3 * kOne);
  EXPECT_TRUE(n1.raft().HasSpaceFor(3 * kOne));
  SetSpace(&n1, 1, 0);
  EXPECT_TRUE(n1.raft().HasSpaceFor(3 * kOne)) << "older word comes late";
  n1.Propose();
  EXPECT_FALSE(n1.raft().HasSpaceFor(2 * kOne));
}

TEST(Room, AFollowerTakesAsManyEntriesAsFitAndAcknowledgesThose) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  SetSpace(&n1, 0, 2 * kOne);
  n1.Receive(
      kN2, MakeAppendEntries(1, At(1, 1), {NoOpEntry(1, 2), NoOpEntry(1, 3), NoOpEntry(1, 4)}, 4));
  EXPECT_EQ(Acknowledged(n1), Index(3));
  EXPECT_EQ(n1.raft().log().last_index(), Index(3));
  EXPECT_EQ(n1.raft().commit_index(), Index(3));
  n1.Receive(kN2, MakeAppendEntries(1, At(1, 3), {NoOpEntry(1, 4)}, 4));
  EXPECT_EQ(Acknowledged(n1), Index(3));
  SetSpace(&n1, 1, uint64_t{1} << 20);
  n1.Receive(kN2, MakeAppendEntries(1, At(1, 3), {NoOpEntry(1, 4)}, 4));
  EXPECT_EQ(Acknowledged(n1), Index(4));
}

EntryRef CommandAt(uint64_t term, uint64_t index) {
  return std::make_shared<const Entry>(Entry{At(term, index), Payload("8 bytes.")});
}

TEST(Room, ReserveIsOnlyForEntriesUpToATermsFirst) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  SetSpace(&n1, 0, kReservedDiskBytes + DiskBytes(*CommandAt(1, 2)));
  n1.Receive(kN2, MakeAppendEntries(1, At(1, 1), {CommandAt(1, 2), CommandAt(1, 3)}));
  EXPECT_EQ(Acknowledged(n1), Index(2));
  n1.Receive(kN3,
             MakeAppendEntries(2, At(1, 2), {CommandAt(1, 3), NoOpEntry(2, 4), CommandAt(2, 5)}));
  EXPECT_EQ(Acknowledged(n1), Index(4));
}

TEST(Room, FullDiskPreventsTruncation) {
  NodeUnderTest n1(1, {BootstrapEntry(), NoOpEntry(1, 2)});
  SetSpace(&n1, 0, 0);
  n1.Receive(kN2, MakeAppendEntries(2, At(1, 1), {NoOpEntry(2, 2)}));
  EXPECT_EQ(Acknowledged(n1), Index(1));
  EXPECT_EQ(n1.raft().log().last_position(), At(1, 2));
}

TEST(Room, NodeWithAFullDiskVotesButDoesNotCampaign) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  SetSpace(&n1, 0, kOne - 1);
  n1.AdvanceTime(1'000);
  EXPECT_EQ(n1.raft().role(), Raft::Role::kFollower);
  EXPECT_EQ(n1.message_count(), 0u);
  n1.Receive(kN2, RequestVote{ElectionKind::kElection, Term(2), At(1, 1)});
  EXPECT_TRUE(n1.LastMessage<Vote>()->granted);
  n1.Persist();
  SetSpace(&n1, 1, kOne);
  n1.AdvanceTime(1'000);
  EXPECT_EQ(n1.raft().role(), Raft::Role::kCandidate);
}

TEST(Room, CandidateWithAFullDiskDoesNotBecomeLeader) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  n1.Campaign();
  n1.Persist();
  SetSpace(&n1, 1, 0);
  n1.Receive(kN2, Vote{Term(2), ElectionKind::kElection, Term(2), true});
  EXPECT_FALSE(n1.raft().is_leader());
  EXPECT_NE(n1.raft().deadline(), Time::Never());
}

// n2's disk is full: it accepts no entries, whatever it is sent.
TEST(Room, PeerWithAFullDiskGetsOneMessagePerHeartbeat) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  n1.Elect();
  for (int i = 0; i < 10; ++i) n1.Propose();
  n1.Persist();
  n1.Receive(kN2, MakeAppendReply(Term(2), 1, AppendConflict{Index(5), Term(), Index(2)}));
  n1.ClearMessages();
  n1.Receive(kN2, MakeAppendReply(Term(2), 1, AppendAccepted{Index(1)}));
  EXPECT_EQ(n1.message_count(), 0u);
  n1.AdvanceTime(50);
  EXPECT_EQ(n1.CountMessages<AppendEntries>(), 2u);
  n1.Receive(kN2, MakeAppendReply(Term(2), 2, AppendAccepted{Index(12)}));
  n1.ClearMessages();
  n1.Propose();
  n1.Propose();
  EXPECT_EQ(n1.CountMessages<AppendEntries>(), 4u) << "to n2 as well as to n3, at once";
}

// n1 leads in term 2, and its disk is full. Nobody else's is, as far as n1 knows.
class FullDiskOfALeader : public testing::Test {
 protected:
  FullDiskOfALeader() : n1_(1, {BootstrapEntry()}) {
    n1_.Elect();
    n1_.Persist();
    Run(100, 2, 2);
    n1_.Perform([](Raft* raft, Time) { raft->SetFreeSpace(100, 0, true); });
  }
  // For `ms` milliseconds n2 and n3 answer each heartbeat, and have everything up to these entries.
  void Run(int64_t ms, uint64_t n2, uint64_t n3) {
    for (int64_t passed = 0; passed < ms; passed += 50) {
      n1_.AdvanceTime(50);
      const uint64_t round = n1_.LastMessage<AppendEntries>()->round;
      n1_.Receive(kN2, MakeAppendReply(Term(2), round, AppendAccepted{Index(n2)}));
      n1_.Receive(kN3, MakeAppendReply(Term(2), round, AppendAccepted{Index(n3)}));
    }
  }

  NodeUnderTest n1_;
};

TEST_F(FullDiskOfALeader, TriggersALeadershipTransfer) {
  Run(9'800, 2, 2);
  EXPECT_EQ(n1_.CountMessages<TimeoutNow>(), 0u) << "it has just been elected";
  Run(100, 2, 2);
  EXPECT_EQ(n1_.CountMessages<TimeoutNow>(), 1u);
}

// Nobody takes over, because all disks are full.
TEST_F(FullDiskOfALeader, RetriesTheTransferLater) {
  Run(19'800, 2, 2);
  EXPECT_EQ(n1_.CountMessages<TimeoutNow>(), 1u);
  EXPECT_FALSE(n1_.raft().is_transferring()) << "what fits is appended again";
  Run(200, 2, 2);
  EXPECT_EQ(n1_.CountMessages<TimeoutNow>(), 2u);
}

// They accept nothing more, so their disks are full, too.
TEST_F(FullDiskOfALeader, TriggersNoTransferToLaggingPeers) {
  n1_.Perform([](Raft* raft, Time) { raft->SetFreeSpace(101, 3 * kOne, true); });
  n1_.Propose();
  Run(10'200, 2, 2);
  EXPECT_FALSE(n1_.raft().is_transferring()) << "it would propose nothing meanwhile";
}

// n2 would need n1's disk for every entry.
TEST_F(FullDiskOfALeader, IsNoReasonToHandOverWhileAnotherVoterIsDown) {
  for (int64_t passed = 0; passed < 11'000; passed += 50) {
    n1_.AdvanceTime(50);
    n1_.Receive(kN2, MakeAppendReply(Term(2), n1_.LastMessage<AppendEntries>()->round,
                                     AppendAccepted{Index(2)}));
  }
  ASSERT_TRUE(n1_.raft().is_leader());
  EXPECT_EQ(n1_.CountMessages<TimeoutNow>(), 0u);
  Run(100, 2, 2);
  EXPECT_EQ(n1_.CountMessages<TimeoutNow>(), 1u) << "n3 is back";
}

TEST_F(FullDiskOfALeader, IsNoReasonToHandOverWhileAnotherVoterLacksAnEntry) {
  n1_.Perform([](Raft* raft, Time) { raft->SetFreeSpace(101, 3 * kOne, true); });
  n1_.Propose();
  n1_.Persist();
  Run(10'200, 3, 2);
  EXPECT_EQ(n1_.CountMessages<TimeoutNow>(), 0u);
}

TEST_F(FullDiskOfALeader, TriggersNoTransferWhileSpaceIsBeingAllocated) {
  n1_.Perform([](Raft* raft, Time) { raft->SetFreeSpace(101, 0, false); });
  Run(20'000, 2, 2);
  EXPECT_EQ(n1_.CountMessages<TimeoutNow>(), 0u);
}

// --- What is not committed ----------------------------------------------------------------------

// n1 leads in term 2, and its term's first entry, at index 2, is committed. A command has 8 bytes,
// and its entry 32.
std::unique_ptr<NodeUnderTest> LeaderWith(uint64_t entries, uint64_t bytes) {
  Options options;
  options.max_uncommitted_entries = entries;
  options.max_uncommitted_bytes = bytes;
  auto n1 = std::make_unique<NodeUnderTest>(
      RestoredState{{Term(1), {}}, {}, {}, {BootstrapEntry()}}, options);
  n1->Elect();
  n1->Persist();
  n1->Receive(kN2, MakeAppendReply(Term(2), 1, AppendAccepted{Index(2)}));
  return n1;
}

TEST(Tail, IsLimitedInCommands) {
  const std::unique_ptr<NodeUnderTest> leader = LeaderWith(3, 1'000'000);
  NodeUnderTest& n1 = *leader;
  for (int i = 0; i < 3; ++i) {
    EXPECT_TRUE(n1.raft().UncommittedTailHasSpaceFor(8));
    n1.Propose();
  }
  EXPECT_FALSE(n1.raft().UncommittedTailHasSpaceFor(8));
  n1.Persist();
  n1.Receive(kN2, MakeAppendReply(Term(2), 1, AppendAccepted{Index(3)}));
  EXPECT_EQ(n1.raft().commit_index(), Index(3));
  EXPECT_TRUE(n1.raft().UncommittedTailHasSpaceFor(8));
  n1.Propose();
  EXPECT_FALSE(n1.raft().UncommittedTailHasSpaceFor(8));
}

TEST(Tail, IsLimitedInBytes) {
  const std::unique_ptr<NodeUnderTest> leader = LeaderWith(1'000, 100);
  NodeUnderTest& n1 = *leader;
  n1.Propose();
  n1.Propose();
  EXPECT_TRUE(n1.raft().UncommittedTailHasSpaceFor(36));
  EXPECT_FALSE(n1.raft().UncommittedTailHasSpaceFor(37));
}

TEST(Tail, TakesOneCommandHoweverLarge) {
  const std::unique_ptr<NodeUnderTest> leader = LeaderWith(1'000, 100);
  NodeUnderTest& n1 = *leader;
  EXPECT_TRUE(n1.raft().UncommittedTailHasSpaceFor(1'000));
  n1.Propose();
  EXPECT_FALSE(n1.raft().UncommittedTailHasSpaceFor(1'000));
}

// Entries of earlier leaders count, because they may be uncommitted. The term's own first entry
// does not.
TEST(Tail, CountsInheritedEntriesUntilTheTermsFirstCommit) {
  Options options;
  options.max_uncommitted_entries = 4;
  NodeUnderTest n1(
      RestoredState{{Term(1), {}}, {}, {}, {BootstrapEntry(), NoOpEntry(1, 2), NoOpEntry(1, 3)}},
      options);
  n1.Elect();
  EXPECT_TRUE(n1.raft().UncommittedTailHasSpaceFor(8));
  n1.Propose();
  EXPECT_FALSE(n1.raft().UncommittedTailHasSpaceFor(8));
  EXPECT_FALSE(n1.raft().has_committed_in_term());
  n1.Persist();
  n1.Receive(kN2, MakeAppendReply(Term(2), 1, AppendAccepted{Index(4)}));
  EXPECT_TRUE(n1.raft().has_committed_in_term());
  EXPECT_TRUE(n1.raft().UncommittedTailHasSpaceFor(8));
}

TEST(Quarantine, EndsALeadershipAndItsReads) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  n1.Elect();
  const uint64_t read = n1.StartRead();
  n1.Perform([](Raft* raft, Time now) { raft->EnterQuarantine(now); });
  EXPECT_TRUE(n1.raft().is_quarantined());
  EXPECT_FALSE(n1.raft().is_leader());
  EXPECT_EQ(n1.last_ready().failed_reads, std::vector<uint64_t>{read});
}

TEST(Quarantine, VotesAndAcknowledgesButNeverCampaigns) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  n1.Campaign();
  n1.Perform([](Raft* raft, Time now) { raft->EnterQuarantine(now); });
  n1.Persist();
  EXPECT_EQ(n1.raft().role(), Raft::Role::kFollower);
  n1.AdvanceTime(1'000);
  n1.AdvanceTime(1'000);
  EXPECT_EQ(n1.raft().role(), Raft::Role::kFollower);
  n1.Receive(kN2, RequestVote{ElectionKind::kElection, Term(5), At(1, 1)});
  EXPECT_TRUE(n1.LastMessage<Vote>()->granted);
  n1.Receive(kN2, MakeAppendEntries(5, At(1, 1), {NoOpEntry(5, 2)}));
  EXPECT_EQ(Acknowledged(n1), Index(2));
}

TEST(Unlisted, ReportsOnceThatItAwaitsAdmission) {
  NodeUnderTest n1(HardState{}, {}, {"n1", Incarnation(99)});
  EXPECT_EQ(n1.events(), Events{});
  n1.Receive(kN2, MakeAppendEntries(1, {}, {BootstrapEntry()}));
  EXPECT_EQ(n1.events(),
            (Events{SelfIsUnlisted{kCluster, Incarnation(99)}, StartedFollowing{"n2", Term(1)}}));
  n1.Receive(kN2, MakeAppendEntries(1, At(1, 1), {NoOpEntry(1, 2)}));
  EXPECT_EQ(n1.events(), Events{});
}

}  // namespace
}  // namespace tidemark::raft
