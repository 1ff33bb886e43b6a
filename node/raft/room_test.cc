// Nodes that can do only a part of their work: because the disk is full, because the state differs
// from that of a majority, or because they are unlisted.
#include <cstdint>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::raft {
namespace {

const uint64_t kOne = DiskBytes(*Noop(1, 1));

void SetSpace(NodeUnderTest* node, uint64_t sequence, uint64_t bytes) {
  node->Do([&](Raft* raft, Time) { raft->SetSpace(sequence, bytes); });
}

Index Acknowledged(const NodeUnderTest& node) {
  return std::get<Appended>(node.Last<AppendReply>()->result).match_index;
}

TEST(Room, SubtractsEntriesAppendedSinceTheDisksReport) {
  NodeUnderTest n1(1, {Bootstrap()});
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
  NodeUnderTest n1(1, {Bootstrap()});
  SetSpace(&n1, 0, 2 * kOne);
  n1.Hear(kN2, Append(1, At(1, 1), {Noop(1, 2), Noop(1, 3), Noop(1, 4)}, 4));
  EXPECT_EQ(Acknowledged(n1), Index(3));
  EXPECT_EQ(n1.raft().log().last_index(), Index(3));
  EXPECT_EQ(n1.raft().commit_index(), Index(3));
  n1.Hear(kN2, Append(1, At(1, 3), {Noop(1, 4)}, 4));
  EXPECT_EQ(Acknowledged(n1), Index(3));
  SetSpace(&n1, 1, uint64_t{1} << 20);
  n1.Hear(kN2, Append(1, At(1, 3), {Noop(1, 4)}, 4));
  EXPECT_EQ(Acknowledged(n1), Index(4));
}

EntryRef CommandAt(uint64_t term, uint64_t index) {
  return std::make_shared<const Entry>(Entry{At(term, index), Payload("8 bytes.")});
}

TEST(Room, ReserveIsOnlyForEntriesUpToATermsFirst) {
  NodeUnderTest n1(1, {Bootstrap()});
  SetSpace(&n1, 0, kReservedSpace + DiskBytes(*CommandAt(1, 2)));
  n1.Hear(kN2, Append(1, At(1, 1), {CommandAt(1, 2), CommandAt(1, 3)}));
  EXPECT_EQ(Acknowledged(n1), Index(2));
  n1.Hear(kN3, Append(2, At(1, 2), {CommandAt(1, 3), Noop(2, 4), CommandAt(2, 5)}));
  EXPECT_EQ(Acknowledged(n1), Index(4));
}

TEST(Room, FullDiskPreventsTruncation) {
  NodeUnderTest n1(1, {Bootstrap(), Noop(1, 2)});
  SetSpace(&n1, 0, 0);
  n1.Hear(kN2, Append(2, At(1, 1), {Noop(2, 2)}));
  EXPECT_EQ(Acknowledged(n1), Index(1));
  EXPECT_EQ(n1.raft().log().last(), At(1, 2));
}

TEST(Room, NodeWithAFullDiskVotesButDoesNotCampaign) {
  NodeUnderTest n1(1, {Bootstrap()});
  SetSpace(&n1, 0, kOne - 1);
  n1.Advance(1'000);
  EXPECT_EQ(n1.raft().role(), Raft::Role::kFollower);
  EXPECT_EQ(n1.said(), 0u);
  n1.Hear(kN2, RequestVote{ElectionKind::kElection, Term(2), At(1, 1)});
  EXPECT_TRUE(n1.Last<Vote>()->granted);
  n1.Persist();
  SetSpace(&n1, 1, kOne);
  n1.Advance(1'000);
  EXPECT_EQ(n1.raft().role(), Raft::Role::kCandidate);
}

TEST(Room, CandidateWithAFullDiskDoesNotBecomeLeader) {
  NodeUnderTest n1(1, {Bootstrap()});
  n1.Campaign();
  n1.Persist();
  SetSpace(&n1, 1, 0);
  n1.Hear(kN2, Vote{Term(2), ElectionKind::kElection, Term(2), true});
  EXPECT_FALSE(n1.raft().leads());
  EXPECT_NE(n1.raft().deadline(), Time::Never());
}

// n2's disk is full: it accepts no entries, whatever it is sent.
TEST(Room, PeerWithAFullDiskGetsOneMessagePerHeartbeat) {
  NodeUnderTest n1(1, {Bootstrap()});
  n1.Elect();
  for (int i = 0; i < 10; ++i) n1.Propose();
  n1.Persist();
  n1.Hear(kN2, Replied(Term(2), 1, Conflict{Index(5), Term(), Index(2)}));
  n1.Forget();
  n1.Hear(kN2, Replied(Term(2), 1, Appended{Index(1)}));
  EXPECT_EQ(n1.said(), 0u);
  n1.Advance(50);
  EXPECT_EQ(n1.Count<AppendEntries>(), 2u);
  n1.Hear(kN2, Replied(Term(2), 2, Appended{Index(12)}));
  n1.Forget();
  n1.Propose();
  n1.Propose();
  EXPECT_EQ(n1.Count<AppendEntries>(), 4u) << "to n2 as well as to n3, at once";
}

// n1 leads in term 2, and its disk is full. Nobody else's is, as far as n1 knows.
class FullDiskOfALeader : public testing::Test {
 protected:
  FullDiskOfALeader() : n1_(1, {Bootstrap()}) {
    n1_.Elect();
    n1_.Persist();
    Run(100, 2, 2);
    n1_.Do([](Raft* raft, Time) { raft->SetSpace(100, 0, true); });
  }
  // For `ms` milliseconds n2 and n3 answer each heartbeat, and have everything up to these entries.
  void Run(int64_t ms, uint64_t n2, uint64_t n3) {
    for (int64_t passed = 0; passed < ms; passed += 50) {
      n1_.Advance(50);
      const uint64_t round = n1_.Last<AppendEntries>()->round;
      n1_.Hear(kN2, Replied(Term(2), round, Appended{Index(n2)}));
      n1_.Hear(kN3, Replied(Term(2), round, Appended{Index(n3)}));
    }
  }

  NodeUnderTest n1_;
};

TEST_F(FullDiskOfALeader, TriggersALeadershipTransfer) {
  Run(9'800, 2, 2);
  EXPECT_EQ(n1_.Count<TimeoutNow>(), 0u) << "it has just been elected";
  Run(100, 2, 2);
  EXPECT_EQ(n1_.Count<TimeoutNow>(), 1u);
}

// Nobody takes over, because all disks are full.
TEST_F(FullDiskOfALeader, RetriesTheTransferLater) {
  Run(19'800, 2, 2);
  EXPECT_EQ(n1_.Count<TimeoutNow>(), 1u);
  EXPECT_FALSE(n1_.raft().transfers()) << "what fits is appended again";
  Run(200, 2, 2);
  EXPECT_EQ(n1_.Count<TimeoutNow>(), 2u);
}

// They accept nothing more, so their disks are full, too.
TEST_F(FullDiskOfALeader, TriggersNoTransferToLaggingPeers) {
  n1_.Do([](Raft* raft, Time) { raft->SetSpace(101, 3 * kOne, true); });
  n1_.Propose();
  Run(10'200, 2, 2);
  EXPECT_FALSE(n1_.raft().transfers()) << "it would propose nothing meanwhile";
}

// n2 would need n1's disk for every entry.
TEST_F(FullDiskOfALeader, IsNoReasonToHandOverWhileAnotherVoterIsDown) {
  for (int64_t passed = 0; passed < 11'000; passed += 50) {
    n1_.Advance(50);
    n1_.Hear(kN2, Replied(Term(2), n1_.Last<AppendEntries>()->round, Appended{Index(2)}));
  }
  ASSERT_TRUE(n1_.raft().leads());
  EXPECT_EQ(n1_.Count<TimeoutNow>(), 0u);
  Run(100, 2, 2);
  EXPECT_EQ(n1_.Count<TimeoutNow>(), 1u) << "n3 is back";
}

TEST_F(FullDiskOfALeader, IsNoReasonToHandOverWhileAnotherVoterLacksAnEntry) {
  n1_.Do([](Raft* raft, Time) { raft->SetSpace(101, 3 * kOne, true); });
  n1_.Propose();
  n1_.Persist();
  Run(10'200, 3, 2);
  EXPECT_EQ(n1_.Count<TimeoutNow>(), 0u);
}

TEST_F(FullDiskOfALeader, TriggersNoTransferWhileSpaceIsBeingAllocated) {
  n1_.Do([](Raft* raft, Time) { raft->SetSpace(101, 0, false); });
  Run(20'000, 2, 2);
  EXPECT_EQ(n1_.Count<TimeoutNow>(), 0u);
}

// --- What is not committed ----------------------------------------------------------------------

// n1 leads in term 2, and its term's first entry, at index 2, is committed. A command has 8 bytes,
// and its entry 32.
std::unique_ptr<NodeUnderTest> LeaderWith(uint64_t entries, uint64_t bytes) {
  Options options;
  options.max_uncommitted_entries = entries;
  options.max_uncommitted_bytes = bytes;
  auto n1 =
      std::make_unique<NodeUnderTest>(Restored{{Term(1), {}}, {}, {}, {Bootstrap()}}, options);
  n1->Elect();
  n1->Persist();
  n1->Hear(kN2, Replied(Term(2), 1, Appended{Index(2)}));
  return n1;
}

TEST(Tail, IsLimitedInCommands) {
  const std::unique_ptr<NodeUnderTest> leader = LeaderWith(3, 1'000'000);
  NodeUnderTest& n1 = *leader;
  for (int i = 0; i < 3; ++i) {
    EXPECT_TRUE(n1.raft().TailHasSpaceFor(8));
    n1.Propose();
  }
  EXPECT_FALSE(n1.raft().TailHasSpaceFor(8));
  n1.Persist();
  n1.Hear(kN2, Replied(Term(2), 1, Appended{Index(3)}));
  EXPECT_EQ(n1.raft().commit_index(), Index(3));
  EXPECT_TRUE(n1.raft().TailHasSpaceFor(8));
  n1.Propose();
  EXPECT_FALSE(n1.raft().TailHasSpaceFor(8));
}

TEST(Tail, IsLimitedInBytes) {
  const std::unique_ptr<NodeUnderTest> leader = LeaderWith(1'000, 100);
  NodeUnderTest& n1 = *leader;
  n1.Propose();
  n1.Propose();
  EXPECT_TRUE(n1.raft().TailHasSpaceFor(36));
  EXPECT_FALSE(n1.raft().TailHasSpaceFor(37));
}

TEST(Tail, TakesOneCommandHoweverLarge) {
  const std::unique_ptr<NodeUnderTest> leader = LeaderWith(1'000, 100);
  NodeUnderTest& n1 = *leader;
  EXPECT_TRUE(n1.raft().TailHasSpaceFor(1'000));
  n1.Propose();
  EXPECT_FALSE(n1.raft().TailHasSpaceFor(1'000));
}

// Entries of earlier leaders count, because they may be uncommitted. The term's own first entry
// does not.
TEST(Tail, CountsInheritedEntriesUntilTheTermsFirstCommit) {
  Options options;
  options.max_uncommitted_entries = 4;
  NodeUnderTest n1(Restored{{Term(1), {}}, {}, {}, {Bootstrap(), Noop(1, 2), Noop(1, 3)}}, options);
  n1.Elect();
  EXPECT_TRUE(n1.raft().TailHasSpaceFor(8));
  n1.Propose();
  EXPECT_FALSE(n1.raft().TailHasSpaceFor(8));
  EXPECT_FALSE(n1.raft().term_has_begun());
  n1.Persist();
  n1.Hear(kN2, Replied(Term(2), 1, Appended{Index(4)}));
  EXPECT_TRUE(n1.raft().term_has_begun());
  EXPECT_TRUE(n1.raft().TailHasSpaceFor(8));
}

TEST(Quarantine, EndsALeadershipAndItsReads) {
  NodeUnderTest n1(1, {Bootstrap()});
  n1.Elect();
  const uint64_t read = n1.StartRead();
  n1.Do([](Raft* raft, Time now) { raft->Quarantine(now); });
  EXPECT_TRUE(n1.raft().quarantined());
  EXPECT_FALSE(n1.raft().leads());
  EXPECT_EQ(n1.last().lost_reads, std::vector<uint64_t>{read});
}

TEST(Quarantine, VotesAndAcknowledgesButNeverCampaigns) {
  NodeUnderTest n1(1, {Bootstrap()});
  n1.Campaign();
  n1.Do([](Raft* raft, Time now) { raft->Quarantine(now); });
  n1.Persist();
  EXPECT_EQ(n1.raft().role(), Raft::Role::kFollower);
  n1.Advance(1'000);
  n1.Advance(1'000);
  EXPECT_EQ(n1.raft().role(), Raft::Role::kFollower);
  n1.Hear(kN2, RequestVote{ElectionKind::kElection, Term(5), At(1, 1)});
  EXPECT_TRUE(n1.Last<Vote>()->granted);
  n1.Hear(kN2, Append(5, At(1, 1), {Noop(5, 2)}));
  EXPECT_EQ(Acknowledged(n1), Index(2));
}

TEST(Unlisted, ReportsOnceThatItAwaitsAdmission) {
  NodeUnderTest n1(HardState{}, {}, {"n1", Incarnation(99)});
  EXPECT_EQ(n1.events(), Events{});
  n1.Hear(kN2, Append(1, {}, {Bootstrap()}));
  EXPECT_EQ(n1.events(),
            (Events{IsUnlisted{kCluster, Incarnation(99)}, FollowsLeader{"n2", Term(1)}}));
  n1.Hear(kN2, Append(1, At(1, 1), {Noop(1, 2)}));
  EXPECT_EQ(n1.events(), Events{});
}

}  // namespace
}  // namespace tidemark::raft
