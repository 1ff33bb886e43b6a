// Snapshots (§7): how a node receives one, and how it works with a log that begins after one. One
// node is real; the test plays its peers and its disk.
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/raft/testing/node_under_test.h"
#include "node/raft/testing/snapshots.h"

namespace tidemark::raft {
namespace {
// --- A log that begins after a base ------------------------------------------------------------

// n1 follows n2, which leads in term 3. A snapshot replaces the committed entries up to index 5.
NodeUnderTest WithBase(std::vector<EntryRef> log) {
  return NodeUnderTest(RestoredState{{Term(3), {}}, MakeSnapshot(), At(1, 5), std::move(log)},
                       SmallChunkOptions());
}

TEST(Base, IsCommittedAndPartOfTheCluster) {
  NodeUnderTest n1 = WithBase({});
  EXPECT_EQ(n1.raft().commit_index(), Index(5));
  EXPECT_EQ(n1.raft().durable_index(), Index(5));
  EXPECT_EQ(n1.raft().cluster(), kCluster);
  EXPECT_FALSE(n1.raft().needs_bootstrap());
  n1.Receive(kN3, RequestVote{ElectionKind::kElection, Term(4), At(1, 4)});
  EXPECT_FALSE(n1.LastMessage<Vote>()->granted);
  n1.Receive(kN3, RequestVote{ElectionKind::kElection, Term(4), At(1, 5)});
  EXPECT_TRUE(n1.LastMessage<Vote>()->granted);
  n1.Receive(kN2, RequestBootstrap{Term(9), {"n1", "n2", "n3"}});
  EXPECT_FALSE(n1.LastMessage<Vote>()->granted);
}

TEST(Base, IsTheLastPositionInAVoteRequest) {
  NodeUnderTest n1 = WithBase({});
  n1.AdvanceTime(1'000);
  EXPECT_EQ(n1.LastMessage<RequestVote>()->last_entry, At(1, 5));
}

TEST(Base, OverlappingAppendAddsOnlyLaterEntries) {
  NodeUnderTest n1 = WithBase({});
  n1.Receive(
      kN2, MakeAppendEntries(3, At(1, 3), {NoOpEntry(1, 4), NoOpEntry(1, 5), NoOpEntry(1, 6)}, 6));
  EXPECT_EQ(n1.raft().log().last_position(), At(1, 6));
  EXPECT_EQ(n1.raft().commit_index(), Index(6));
  ASSERT_NE(n1.LastMessage<AppendReply>(), nullptr);
  EXPECT_EQ(std::get<AppendAccepted>(n1.LastMessage<AppendReply>()->result).match_index, Index(6));
}

TEST(Base, AppendOfCompactedEntriesIsAcknowledged) {
  NodeUnderTest n1 = WithBase({NoOpEntry(1, 6)});
  n1.Receive(kN2, MakeAppendEntries(3, {}, {BootstrapEntry(), NoOpEntry(1, 2)}, 6));
  EXPECT_EQ(std::get<AppendAccepted>(n1.LastMessage<AppendReply>()->result).match_index, Index(2));
  n1.Receive(kN2, MakeAppendEntries(3, At(1, 3), {}, 6));
  EXPECT_EQ(std::get<AppendAccepted>(n1.LastMessage<AppendReply>()->result).match_index, Index(3));
  EXPECT_EQ(n1.raft().log().last_position(), At(1, 6));
  EXPECT_EQ(n1.raft().commit_index(), Index(5));
}

TEST(Base, AppendEntriesThatContradictItChangeNothing) {
  NodeUnderTest n1 = WithBase({NoOpEntry(1, 6)});
  n1.Receive(kN2, MakeAppendEntries(3, At(1, 4), {NoOpEntry(2, 5), NoOpEntry(2, 6)}, 6));
  EXPECT_EQ(n1.CountMessages<AppendReply>(), 0u) << "what is committed gives way to nobody";
  EXPECT_EQ(n1.last_ready().contradicted_index, Index(5));
  EXPECT_EQ(n1.raft().log().last_position(), At(1, 6));
}

TEST(Base, StaleTermAppendOfCompactedEntriesIsRejected) {
  NodeUnderTest n1 = WithBase({});
  n1.Receive(kN2, MakeAppendEntries(2, At(1, 3), {NoOpEntry(1, 4)}));
  EXPECT_EQ(n1.CountMessages<AppendReply>(), 0u);
  EXPECT_EQ(*n1.LastMessage<NewerTerm>(), NewerTerm{Term(3)});
}

TEST(Base, ConflictHintStopsAtTheCompactedLog) {
  NodeUnderTest n1 = WithBase({NoOpEntry(1, 6), NoOpEntry(1, 7)});
  n1.Receive(kN2, MakeAppendEntries(3, At(2, 7), {}));
  EXPECT_EQ(std::get<AppendConflict>(n1.LastMessage<AppendReply>()->result),
            (AppendConflict{Index(7), Term(1), Index(6)}));
}

// --- A follower ---------------------------------------------------------------------------------

// n2 leads in term 3 and sends n1 the state at index 9 of term 2.
class SnapshotFollower : public testing::Test {
 protected:
  explicit SnapshotFollower(std::vector<EntryRef> log = {BootstrapEntry(), NoOpEntry(1, 2)})
      : n1_(RestoredState{{Term(2), {}}, {}, {}, std::move(log)}, SmallChunkOptions()) {}

  void Send(uint64_t offset, uint64_t bytes = 10, const Member& from = kN2, uint64_t term = 3) {
    n1_.Receive(from, InstallSnapshot{Term(term), 4, ChunkOf(kSnapshot, offset, bytes), kBootId});
  }
  void Written(uint64_t end, bool taken = true) {
    n1_.Perform([&](Raft* raft, Time) { raft->OnChunkWritten(kSnapshot, end, taken); });
  }
  bool Installed() {
    bool replaces = false;
    n1_.Perform(
        [&](Raft* raft, Time now) { replaces = raft->OnSnapshotInstalled(now, kSnapshot); });
    return replaces;
  }
  size_t chunks() const { return n1_.last_ready().snapshot_chunks.size(); }
  void ExpectAnswer(uint64_t offset, uint64_t written, uint64_t term = 3) {
    ASSERT_NE(n1_.LastMessage<InstallReply>(), nullptr);
    EXPECT_EQ(*n1_.LastMessage<InstallReply>(),
              MakeInstallReply(term, 4, kSnapshot, offset, written));
  }
  static constexpr auto kAppended = [](const AppendReply* reply) {
    const auto* appended = reply == nullptr ? nullptr : std::get_if<AppendAccepted>(&reply->result);
    return appended == nullptr ? Index() : appended->match_index;
  };

  const Snapshot kSnapshot = MakeSnapshot(2, 9);
  NodeUnderTest n1_;
};

TEST_F(SnapshotFollower, AcceptsChunksInOrderAndRepliesOnceWritten) {
  Send(0);
  ASSERT_EQ(chunks(), 1u);
  EXPECT_EQ(n1_.last_ready().snapshot_chunks[0], ChunkOf(kSnapshot, 0));
  EXPECT_EQ(n1_.CountMessages<InstallReply>(), 0u);
  Send(10);
  EXPECT_EQ(chunks(), 1u);
  Written(10);
  ExpectAnswer(20, 10);
  Written(20);
  ExpectAnswer(20, 20);
}

TEST_F(SnapshotFollower, AnswersAProbeWithItsOffset) {
  Send(0, 0);
  EXPECT_EQ(chunks(), 0u);
  ExpectAnswer(0, 0);
  EXPECT_EQ(n1_.raft().leader(), "n2");
  Send(0);
  Send(0, 0);
  ExpectAnswer(10, 0);
}

TEST_F(SnapshotFollower, RejectsChunkOutOfOrder) {
  Send(10);
  EXPECT_EQ(chunks(), 0u);
  ExpectAnswer(0, 0);
  Send(0);
  n1_.ClearMessages();
  Send(0);
  EXPECT_EQ(chunks(), 0u) << "twice";
  ExpectAnswer(10, 0);
}

TEST_F(SnapshotFollower, RejectsChunkOutsideFile) {
  Send(0, 101);
  EXPECT_EQ(chunks(), 0u);
}

TEST_F(SnapshotFollower, ResumesWithANewLeaderThatHasTheSameFile) {
  Send(0);
  Written(10);
  Send(0, 0, kN3, 4);
  ExpectAnswer(10, 10, 4);
  Send(10, 10, kN3, 4);
  EXPECT_EQ(chunks(), 1u);
}

TEST_F(SnapshotFollower, RestartsTheTransferForAnotherFile) {
  Send(0);
  const Snapshot other = MakeSnapshot(2, 9, 99);
  n1_.Receive(kN3, InstallSnapshot{Term(4), 1, ChunkOf(other, 10)});
  EXPECT_EQ(n1_.LastMessage<InstallReply>()->next_offset, 0u);
  n1_.Receive(kN3, InstallSnapshot{Term(4), 1, ChunkOf(other, 0)});
  EXPECT_EQ(chunks(), 1u);
  n1_.Receive(kN3, InstallSnapshot{Term(4), 1, ChunkOf(MakeSnapshot(2, 8), 0)});
  EXPECT_EQ(chunks(), 0u) << "an older one of the same leader is late";
}

TEST_F(SnapshotFollower, RestartsTheTransferAfterAFullDisk) {
  Send(0);
  Send(10);
  Written(10, false);
  n1_.ClearMessages();
  Send(20);
  EXPECT_EQ(chunks(), 0u) << "the disk has not answered for the second piece";
  Written(20, false);
  ExpectAnswer(0, 0);
  Send(0);
  EXPECT_EQ(chunks(), 1u);
}

// Everything was written, but there was no room to install it.
TEST_F(SnapshotFollower, RestartsTheTransferIfTheInstallLacksSpace) {
  Send(0, 100);
  Written(100);
  ExpectAnswer(100, 100);
  Written(0, false);
  ExpectAnswer(0, 0);
  Send(0);
  EXPECT_EQ(chunks(), 1u);
}

TEST_F(SnapshotFollower, RestartsTheTransferIfTheFileIsCorrupt) {
  Send(0, 100);
  Written(100);
  ExpectAnswer(100, 100);
  n1_.Perform([&](Raft* raft, Time) { raft->OnSnapshotRefused(kSnapshot); });
  Send(0, 0);
  ExpectAnswer(0, 0);
  EXPECT_EQ(n1_.raft().commit_index(), Index());
}

TEST_F(SnapshotFollower, IgnoresWrittenChunksOfThePreviousFile) {
  Send(0, 50);
  n1_.Perform([&](Raft* raft, Time) { raft->OnSnapshotRefused(kSnapshot); });
  Send(0);
  Written(50);
  ExpectAnswer(10, 10);
}

TEST_F(SnapshotFollower, AcknowledgesOnlyAfterTheInstall) {
  Send(0, 100);
  Written(100);
  EXPECT_EQ(n1_.CountMessages<AppendReply>(), 0u);
  EXPECT_TRUE(Installed());
  EXPECT_EQ(n1_.LastSent<AppendReply>(), nullptr) << "its log does not say so yet";
  ASSERT_EQ(n1_.last_ready().records.size(), 1u);
  EXPECT_EQ(std::get<LogBase>(n1_.last_ready().records[0]), (LogBase{At(2, 9), kCluster}));
  n1_.Persist();
  EXPECT_EQ(kAppended(n1_.LastSent<AppendReply>()), Index(9));
  EXPECT_EQ(n1_.LastSent<AppendReply>()->echo.round, 0u) << "it proves none";
  EXPECT_EQ(n1_.raft().log().base(), At(2, 9));
  EXPECT_EQ(n1_.raft().commit_index(), Index(9));
  EXPECT_EQ(n1_.raft().durable_index(), Index(9));
  EXPECT_EQ(n1_.raft().snapshot(), kSnapshot);
  n1_.Receive(kN2, MakeAppendEntries(3, At(2, 9), {NoOpEntry(3, 10)}, 10));
  EXPECT_EQ(n1_.raft().commit_index(), Index(10));
}

TEST_F(SnapshotFollower, AcknowledgesAnAlreadyCommittedSnapshotImmediately) {
  n1_.Receive(kN2, MakeAppendEntries(3, At(1, 2), {NoOpEntry(2, 3), NoOpEntry(2, 4)}, 4));
  n1_.ClearMessages();
  n1_.Receive(kN2, InstallSnapshot{Term(3), 5, ChunkOf(MakeSnapshot(2, 4), 0)});
  EXPECT_EQ(chunks(), 0u);
  EXPECT_EQ(kAppended(n1_.LastMessage<AppendReply>()), Index(4));
  EXPECT_EQ(n1_.LastMessage<AppendReply>()->echo.round, 0u);
}

TEST_F(SnapshotFollower, SkipsTheInstallIfItCaughtUpMeanwhile) {
  Send(0, 100);
  Written(100);
  std::vector<EntryRef> entries;
  for (uint64_t i = 3; i <= 12; ++i) entries.push_back(NoOpEntry(2, i));
  n1_.Receive(kN2, MakeAppendEntries(3, At(1, 2), entries, 11));
  EXPECT_FALSE(Installed());
  EXPECT_EQ(n1_.raft().log().last_position(), At(2, 12));
  EXPECT_EQ(n1_.raft().commit_index(), Index(11));
  EXPECT_EQ(n1_.raft().snapshot(), kSnapshot);
}

TEST_F(SnapshotFollower, NoLongerReceivesASnapshotOnceANewLeaderHasSentItsEntries) {
  EXPECT_FALSE(n1_.raft().is_receiving_snapshot());
  Send(0);
  EXPECT_TRUE(n1_.raft().is_receiving_snapshot());
  std::vector<EntryRef> entries;
  for (uint64_t i = 3; i <= 9; ++i) entries.push_back(NoOpEntry(2, i));
  n1_.Receive(kN3, MakeAppendEntries(4, At(1, 2), entries, 9));
  EXPECT_FALSE(n1_.raft().is_receiving_snapshot());
}

TEST_F(SnapshotFollower, ReceivesAWholeSnapshotUntilItIsLoadedEvenAfterCatchingUp) {
  Send(0, 100);
  Written(100);
  std::vector<EntryRef> entries;
  for (uint64_t i = 3; i <= 9; ++i) entries.push_back(NoOpEntry(2, i));
  n1_.Receive(kN2, MakeAppendEntries(3, At(1, 2), entries, 9));
  n1_.Persist();
  EXPECT_TRUE(n1_.raft().is_receiving_snapshot());
  Installed();
  EXPECT_FALSE(n1_.raft().is_receiving_snapshot());
}

class FollowerShortOfMemory : public SnapshotFollower {
 protected:
  void ReceiveAll() {
    Send(0, 100);
    Written(100);
    n1_.Persist();
  }
  bool BeginsLoad(const Snapshot& snapshot) {
    bool begins = false;
    n1_.Perform([&](Raft* raft, Time now) { begins = raft->BeginSnapshotLoad(now, snapshot); });
    return begins;
  }
};

TEST_F(FollowerShortOfMemory, LoadsOnlyTheSnapshotThatItReceivedLast) {
  ReceiveAll();
  EXPECT_FALSE(BeginsLoad(MakeSnapshot(2, 8)));
  EXPECT_TRUE(BeginsLoad(kSnapshot));
}

TEST_F(FollowerShortOfMemory, ReceivesAPartialSnapshotAnewInsteadOfLoadingIt) {
  Send(0);
  Written(10);
  EXPECT_FALSE(BeginsLoad(kSnapshot));
  Send(0);
  EXPECT_EQ(chunks(), 1u);
}

TEST_F(FollowerShortOfMemory, KeepsItsKeysIfItHasCaughtUpMeanwhile) {
  ReceiveAll();
  std::vector<EntryRef> entries;
  for (uint64_t i = 3; i <= 9; ++i) entries.push_back(NoOpEntry(2, i));
  n1_.Receive(kN2, MakeAppendEntries(3, At(1, 2), entries, 9));
  EXPECT_FALSE(BeginsLoad(kSnapshot));
}

TEST_F(FollowerShortOfMemory, KeepsItsKeysIfItWasElectedMeanwhile) {
  ReceiveAll();
  n1_.Elect();
  ASSERT_TRUE(n1_.raft().is_leader());
  EXPECT_FALSE(BeginsLoad(kSnapshot));
}

TEST_F(FollowerShortOfMemory, GivesUpItsCandidacyToLoad) {
  ReceiveAll();
  n1_.Campaign();
  ASSERT_EQ(n1_.raft().role(), Raft::Role::kCandidate);
  EXPECT_TRUE(BeginsLoad(kSnapshot));
  EXPECT_EQ(n1_.raft().role(), Raft::Role::kFollower);
}

TEST_F(SnapshotFollower, RefusesALeaderOfAnOlderTerm) {
  Send(0, 10, kN2, 1);
  EXPECT_EQ(chunks(), 0u);
  EXPECT_EQ(*n1_.LastMessage<NewerTerm>(), NewerTerm{Term(2)});
  EXPECT_EQ(n1_.CountMessages<InstallReply>(), 0u) << "it says nothing of the file, and no round";
  EXPECT_EQ(n1_.raft().leader(), "");
}

TEST_F(SnapshotFollower, RefusesASnapshotOfALaterTermThanItsSenders) {
  n1_.Receive(kN2, InstallSnapshot{Term(3), 4, ChunkOf(MakeSnapshot(4, 9), 0)});
  EXPECT_EQ(chunks(), 0u);
  EXPECT_FALSE(n1_.events().empty());
}

// The chunks may have waited behind each other since before the leader died.
TEST_F(SnapshotFollower, ChunksDoNotResetTheElectionTimer) {
  Send(0);
  n1_.Persist();
  n1_.ClearMessages();
  for (uint64_t offset = 10; offset < 100; offset += 10) {
    n1_.AdvanceTime(50);
    Send(offset);
  }
  n1_.AdvanceTime(50);
  EXPECT_GT(n1_.CountMessages<RequestVote>(), 0u);
}

// The dead leader's chunks do not make it a follower again. A heartbeat does.
TEST_F(SnapshotFollower, ChunkDoesNotTurnACandidateIntoAFollower) {
  Send(0);
  n1_.Persist();
  n1_.AdvanceTime(1'000);
  ASSERT_EQ(n1_.raft().role(), Raft::Role::kCandidate);
  Send(10);
  EXPECT_EQ(chunks(), 0u);
  n1_.Receive(kN3, RequestVote{ElectionKind::kPreVote, Term(4), At(2, 9)});
  EXPECT_TRUE(n1_.LastMessage<Vote>()->granted);
  n1_.Receive(kN2, MakeAppendEntries(3, At(2, 9), {}));
  Send(10);
  EXPECT_EQ(chunks(), 1u);
}

// It follows nobody then, and does not stand.
TEST_F(SnapshotFollower, ChunkDoesNotRestoreTheLeaderOnAFullDisk) {
  Send(0);
  n1_.Persist();
  n1_.Perform([](Raft* raft, Time) { raft->SetFreeSpace(1, 0); });
  n1_.AdvanceTime(1'000);
  ASSERT_EQ(n1_.raft().leader(), "");
  Send(10);
  n1_.Receive(kN3, RequestVote{ElectionKind::kPreVote, Term(4), At(2, 9)});
  EXPECT_TRUE(n1_.LastMessage<Vote>()->granted);
}

TEST_F(SnapshotFollower, SendsNoReplyAfterItsElectionTimeout) {
  Send(0);
  n1_.AdvanceTime(1'000);
  n1_.ClearMessages();
  Written(10);
  EXPECT_EQ(n1_.message_count(), 0u);
}

// A new cluster was forced on n3 by mistake, so two leaders bring n1 up to date.
class SnapshotOfOneOfTwoClusters : public SnapshotFollower {
 protected:
  SnapshotOfOneOfTwoClusters() : SnapshotFollower({}) {}

  void HearTheOther() {
    const ConfigurationEntry body{{kOther, {kN3}}, TermStamp(5)};
    const auto first = std::make_shared<const Entry>(Entry{{Term(4), Index(1)}, body});
    n1_.Receive(kN3, MakeAppendEntries(4, {}, {first}, 1), kOther);
  }
  static constexpr ClusterId kOther{0xdef};
};

TEST_F(SnapshotOfOneOfTwoClusters, BelongsToTheLogThatFollows) {
  Send(0, 100);
  HearTheOther();
  EXPECT_TRUE(n1_.raft().log().empty()) << "the disk has all of the snapshot and installs it";
  EXPECT_TRUE(Installed());
  HearTheOther();
  EXPECT_EQ(n1_.raft().cluster(), kCluster);
  EXPECT_EQ(n1_.raft().log().last_position(), At(2, 9));
}

TEST_F(SnapshotOfOneOfTwoClusters, MayBeLeftBeforeItIsComplete) {
  Send(0, 90);
  HearTheOther();
  EXPECT_EQ(n1_.raft().cluster(), kOther);
  EXPECT_EQ(n1_.raft().commit_index(), Index(1));
}

// The leader goes on with a newer snapshot of the first cluster. The disk has all of both.
class TwoSnapshotsOfOneCluster : public SnapshotOfOneOfTwoClusters {
 protected:
  TwoSnapshotsOfOneCluster() {
    Send(0, 100);
    n1_.Receive(kN2, InstallSnapshot{Term(3), 5, ChunkOf(kNext, 0, 100), kBootId});
  }
  void ExpectToBelongToTheSecond() {
    HearTheOther();
    EXPECT_TRUE(n1_.raft().log().empty()) << "the disk installs the second one";
    n1_.Perform([&](Raft* raft, Time now) { raft->OnSnapshotInstalled(now, kNext); });
    EXPECT_EQ(n1_.raft().cluster(), kCluster);
    EXPECT_EQ(n1_.raft().log().last_position(), At(2, 12));
  }

  const Snapshot kNext = MakeSnapshot(2, 12);
};

TEST_F(TwoSnapshotsOfOneCluster, SecondBindsTheNodeIfTheFirstIsCorrupt) {
  n1_.Perform([&](Raft* raft, Time) { raft->OnSnapshotRefused(kSnapshot); });
  ExpectToBelongToTheSecond();
}

TEST_F(TwoSnapshotsOfOneCluster, SecondBindsTheNodeIfTheFirstLacksSpace) {
  Written(0, false);
  ExpectToBelongToTheSecond();
}

TEST_F(TwoSnapshotsOfOneCluster, NodeIsUnboundOnceBothAreRejected) {
  n1_.Perform([&](Raft* raft, Time) { raft->OnSnapshotRefused(kSnapshot); });
  n1_.Perform([&](Raft* raft, Time) { raft->OnSnapshotRefused(kNext); });
  HearTheOther();
  EXPECT_EQ(n1_.raft().cluster(), kOther);
  EXPECT_EQ(n1_.raft().commit_index(), Index(1));
}

// Everybody else was emptied, and begins a new cluster.
TEST(InstalledSnapshot, KeepsItsNodeOutOfANewCluster) {
  NodeUnderTest n2(RestoredState{}, SmallChunkOptions(), kN2);
  n2.Receive(kN3, InstallSnapshot{Term(3), 4, ChunkOf(MakeSnapshot(2, 9), 0, 100), kBootId});
  n2.Receive(kN1, RequestBootstrap{Term(4), {"n1", "n2", "n3"}});
  ASSERT_NE(n2.LastMessage<Vote>(), nullptr);
  EXPECT_FALSE(n2.LastMessage<Vote>()->granted);
  n2.Perform([](Raft* raft, Time) { raft->OnSnapshotRefused(MakeSnapshot(2, 9)); });
  n2.Receive(kN1, RequestBootstrap{Term(5), {"n1", "n2", "n3"}});
  EXPECT_TRUE(n2.LastMessage<Vote>()->granted) << "it has nothing";
}

// Entries 8 to 10. The snapshot ends with entry 9.
class SnapshotOfATail : public SnapshotFollower {
 protected:
  static std::vector<EntryRef> LogOf(uint64_t term) {
    std::vector<EntryRef> log{BootstrapEntry()};
    for (uint64_t i = 2; i <= 8; ++i) log.push_back(NoOpEntry(1, i));
    log.push_back(NoOpEntry(term, 9));
    log.push_back(NoOpEntry(term, 10));
    return log;
  }
  explicit SnapshotOfATail(uint64_t term = 2) : SnapshotFollower(LogOf(term)) {}
};

TEST_F(SnapshotOfATail, KeepsLaterEntries) {
  Send(0, 100);
  Written(100);
  EXPECT_TRUE(Installed());
  EXPECT_TRUE(n1_.last_ready().records.empty());
  EXPECT_EQ(n1_.raft().log().last_position(), At(2, 10));
  EXPECT_EQ(n1_.raft().log().base(), At(2, 9)) << "by compaction";
  EXPECT_EQ(n1_.raft().commit_index(), Index(9));
  EXPECT_EQ(kAppended(n1_.LastMessage<AppendReply>()), Index(9));
}

class SnapshotOfAConflict : public SnapshotOfATail {
 protected:
  SnapshotOfAConflict() : SnapshotOfATail(1) {}
};

TEST_F(SnapshotOfAConflict, DropsALogThatContradictsIt) {
  Send(0, 100);
  Written(100);
  EXPECT_TRUE(Installed());
  EXPECT_EQ(n1_.raft().log().last_position(), At(2, 9));
  EXPECT_EQ(n1_.raft().commit_index(), Index(9));
}

// Entries that were being written when the log was replaced are not part of the new log.
TEST_F(SnapshotFollower, DiscardedLogDoesNotCountAsDurable) {
  std::vector<EntryRef> entries;
  for (uint64_t i = 3; i <= 12; ++i) entries.push_back(NoOpEntry(1, i));
  n1_.Receive(kN3, MakeAppendEntries(2, At(1, 2), entries));
  Send(0, 100);
  Written(100);
  EXPECT_TRUE(Installed());
  n1_.Receive(kN2, MakeAppendEntries(3, At(2, 9), {NoOpEntry(3, 10), NoOpEntry(3, 11)}));
  n1_.Perform([](Raft* raft, Time now) { raft->OnPersisted(now, 1); });
  EXPECT_EQ(n1_.raft().durable_index(), Index(9));
  n1_.Persist();
  EXPECT_EQ(n1_.raft().durable_index(), Index(11));
}

// n1 joins, and is removed and added again while its disk installs the snapshot.
class SnapshotOfANewNode : public SnapshotFollower {
 protected:
  SnapshotOfANewNode() : SnapshotFollower({}) {}
};

TEST_F(SnapshotOfANewNode, IsInstalledDespiteANewIncarnation) {
  Send(0, 100);
  Written(100);
  n1_.Receive(kN2, RemovalNotice{Index(12)});
  ASSERT_NE(n1_.raft().self(), kN1);
  ASSERT_EQ(n1_.raft().term(), Term());
  EXPECT_TRUE(Installed());
  EXPECT_EQ(n1_.raft().log().last_position(), At(2, 9));
  ASSERT_EQ(n1_.last_ready().records.size(), 2u);
  EXPECT_EQ(std::get<HardState>(n1_.last_ready().records[0]), (HardState{Term(2), {}}));
  EXPECT_TRUE(std::holds_alternative<LogBase>(n1_.last_ready().records[1]));
}

}  // namespace
}  // namespace tidemark::raft
