// A disk that does not acknowledge anything any more, while those of the other nodes do.
#include <cstdint>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::raft {
namespace {

// n1 leads in term 2, with the bootstrap entry and its term's first on disk, and so do n2 and n3.
class HungDisk : public testing::Test {
 protected:
  HungDisk() : n1_(1, {BootstrapEntry()}) {
    n1_.Elect();
    n1_.Persist();
    Acknowledge(kN2, 2);
    Acknowledge(kN3, 2);
  }

  void Acknowledge(const Member& peer, uint64_t match) {
    n1_.Receive(peer, MakeAppendReply(Term(2), n1_.LastMessage<AppendEntries>()->round,
                                      AppendAccepted{Index(match)}));
  }
  // For `ms` milliseconds n2 has everything up to `n2` on disk, and n3 everything up to `n3`. Zero
  // means that it does not answer.
  void Run(int64_t ms, uint64_t n2, uint64_t n3) {
    for (int64_t passed = 0; passed < ms && n1_.raft().is_leader(); passed += 50) {
      n1_.AdvanceTime(50);
      if (!n1_.raft().is_leader()) return;
      if (n2 != 0) Acknowledge(kN2, n2);
      if (n3 != 0) Acknowledge(kN3, n3);
    }
  }
  bool leads() { return n1_.raft().is_leader(); }

  NodeUnderTest n1_;
};

TEST_F(HungDisk, EndsALeadershipAfterThreeElectionTimeouts) {
  const uint64_t read = n1_.StartRead();
  n1_.Propose();
  Run(1'500, 3, 3);
  EXPECT_TRUE(leads());
  EXPECT_EQ(n1_.raft().commit_index(), Index(3)) << "the others are a majority";
  EXPECT_TRUE(n1_.IsReadConfirmed(read));
  Run(50, 3, 3);
  n1_.StartRead();
  n1_.AdvanceTime(50);
  EXPECT_FALSE(leads());
  EXPECT_EQ(n1_.last_ready().failed_reads.size(), 1u);
}

TEST_F(HungDisk, TimeoutCountsFromTheFirstUnsyncedEntry) {
  for (uint64_t i = 3; i <= 32; ++i) {
    n1_.Propose();
    Run(50, i, i);
    EXPECT_TRUE(leads()) << i;
  }
  n1_.Propose();
  Run(100, 33, 33);
  EXPECT_FALSE(leads());
}

TEST_F(HungDisk, LeaderStaysIfItsDiskRecoversInTime) {
  for (uint64_t i = 3; i <= 10; ++i) {
    n1_.Propose();
    Run(1'400, i, i);
    n1_.Persist();
  }
  EXPECT_TRUE(leads());
}

TEST_F(HungDisk, IsNotSuspectedInAnIdleLeader) {
  Run(10'000, 2, 2);
  EXPECT_TRUE(leads());
}

// n3's disk hangs, too. n2 alone cannot elect a leader.
TEST_F(HungDisk, LeaderStaysIfTheOthersAreNoMajority) {
  n1_.Propose();
  Run(10'000, 3, 2);
  EXPECT_TRUE(leads());
  Run(5'100, 3, 3);
  EXPECT_FALSE(leads());
}

// n3 had the entry, but has not answered since. n2 alone cannot elect a leader.
TEST_F(HungDisk, LeaderStaysWhileTheOthersAreUnreachable) {
  n1_.Propose();
  Run(500, 3, 3);
  Run(2'000, 3, 0);
  EXPECT_TRUE(leads());
  Run(1'400, 3, 3);
  EXPECT_TRUE(leads()) << "they were no majority for a while";
  Run(1'300, 3, 3);
  EXPECT_FALSE(leads());
}

// All disks need seconds. The leader's is only the slowest.
TEST_F(HungDisk, LeaderWaitsLongerIfAllDisksAreSlow) {
  n1_.Propose();
  Run(4'000, 2, 2);
  Run(3'900, 3, 3);
  EXPECT_TRUE(leads());
  Run(300, 3, 3);
  EXPECT_FALSE(leads());
}

TEST_F(HungDisk, PreventsCampaigning) {
  n1_.Propose();
  Run(2'000, 3, 3);
  ASSERT_FALSE(leads());
  n1_.ClearMessages();
  for (int i = 0; i < 20; ++i) n1_.AdvanceTime(500);
  EXPECT_EQ(n1_.raft().role(), Raft::Role::kFollower);
  EXPECT_EQ(n1_.message_count(), 0u);
  n1_.Persist();
  for (int i = 0; i < 2; ++i) n1_.AdvanceTime(500);
  EXPECT_EQ(n1_.raft().role(), Raft::Role::kCandidate);
}

// The candidate's own vote is being written. It stays a candidate, and asks for no pre-votes.
TEST(HungDiskOfACandidate, StartsNoNewElectionUntilItsVoteIsDurable) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  n1.Campaign();
  ASSERT_EQ(n1.raft().term(), Term(2));
  n1.ClearMessages();
  for (int i = 0; i < 10; ++i) n1.AdvanceTime(500);
  EXPECT_EQ(n1.message_count(), 0u);
  EXPECT_EQ(n1.raft().term(), Term(2));
  n1.Persist();
  n1.Receive(kN2, Vote{Term(2), ElectionKind::kElection, Term(2), true});
  EXPECT_TRUE(n1.raft().is_leader());
}

EntryRef BootstrapOf(std::vector<ConfiguredMember> members) {
  const ConfigurationEntry entry{{kCluster, std::move(members)}, TermStamp(1)};
  return std::make_shared<const Entry>(Entry{{Term(1), Index(1)}, entry});
}

// A sync takes longer than an election timeout. In a new term it would begin again.
TEST(SlowDiskOfOne, IsWaitedForInOneTerm) {
  NodeUnderTest n1(1, {BootstrapOf({kN1})});
  ASSERT_EQ(n1.raft().term(), Term(2));
  for (int i = 0; i < 10; ++i) n1.AdvanceTime(500);
  EXPECT_EQ(n1.raft().term(), Term(2));
  n1.Perform([](Raft* raft, Time now) { raft->OnPersisted(now, 1); });
  EXPECT_TRUE(n1.raft().is_leader());
}

TEST(SlowDiskOfTwo, IsWaitedForInOneTerm) {
  NodeUnderTest n1(1, {BootstrapOf({kN1, kN2})});
  n1.Campaign();
  for (int i = 0; i < 10; ++i) n1.AdvanceTime(500);
  EXPECT_EQ(n1.raft().term(), Term(2));
  n1.Persist();
  n1.Receive(kN2, Vote{Term(2), ElectionKind::kElection, Term(2), true});
  EXPECT_TRUE(n1.raft().is_leader());
}

// No other node could lead.
TEST(HungDiskOfTwo, ChangesNothing) {
  NodeUnderTest n1(1, {BootstrapOf({kN1, kN2})});
  n1.Elect();
  for (int i = 0; i < 200; ++i) {
    n1.AdvanceTime(50);
    n1.Receive(kN2, MakeAppendReply(Term(2), n1.LastMessage<AppendEntries>()->round,
                                    AppendAccepted{Index(2)}));
  }
  EXPECT_TRUE(n1.raft().is_leader());
}

TEST(AbandonedRead, IsNeitherConfirmedNorLost) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  n1.Elect();
  const uint64_t first = n1.StartRead();
  const uint64_t second = n1.StartRead();
  n1.Perform([&](Raft* raft, Time) { raft->AbandonRead(first); });
  EXPECT_EQ(n1.raft().pending_read_count(), 1u);
  n1.Perform([](Raft* raft, Time now) { raft->EnterQuarantine(now); });
  EXPECT_EQ(n1.last_ready().failed_reads, std::vector<uint64_t>{second});
}

}  // namespace
}  // namespace tidemark::raft
