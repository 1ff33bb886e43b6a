// Snapshots (§7): what a leader sends to whom, and when it truncates its log. One node is real; the
// test plays its peers and its disk.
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
// --- A leader -----------------------------------------------------------------------------------

// n1 leads in term 3. Its log begins after index 5, and it has just learned that n3 has nothing.
class SnapshotLeader : public testing::Test {
 protected:
  SnapshotLeader()
      : n1_(RestoredState{{Term(2), {}}, MakeSnapshot(), At(1, 5), {NoOpEntry(1, 6)}},
            SmallChunkOptions()) {
    n1_.Elect();
    n1_.Persist();
    n1_.Receive(kN2, MakeAppendReply(Term(3), 1, AppendAccepted{Index(7)}));
    n1_.ClearMessages();
    n1_.Receive(kN3, MakeAppendReply(Term(3), 1, AppendConflict{Index(6), Term(), Index(1)}));
  }

  uint64_t round() { return n1_.LastSent<AppendEntries>()->round; }
  uint64_t probe() { return n1_.LastSent<InstallSnapshot>()->probe_number; }
  void Answer(uint64_t offset, uint64_t written, std::optional<uint64_t> to_probe = {}) {
    n1_.Receive(kN3,
                MakeInstallReply(3, to_probe.value_or(probe()), MakeSnapshot(), offset, written));
  }
  // n3 answers a heartbeat.
  void Follow(uint64_t in_round) {
    n1_.Receive(kN3,
                MakeAppendReply(Term(3), in_round, AppendConflict{Index(5), Term(), Index(1)}));
  }
  // The disk does the reads of the last step, and n3 is sent the bytes.
  void Read() {
    for (const SnapshotRead& read : std::vector<SnapshotRead>(n1_.last_ready().snapshot_reads)) {
      n1_.Perform([&](Raft* raft, Time) {
        raft->OnSnapshotChunkRead(ChunkOf(read.snapshot, read.offset, read.bytes));
      });
    }
  }
  std::vector<uint64_t> Reads() {
    std::vector<uint64_t> offsets;
    for (const SnapshotRead& read : n1_.last_ready().snapshot_reads) offsets.push_back(read.offset);
    return offsets;
  }
  void Heartbeat() {
    n1_.AdvanceTime(50);
    n1_.Receive(kN2, MakeAppendReply(Term(3), round(), AppendAccepted{Index(7)}));
    n1_.AdvanceTime(0);
  }

  // For `ms` milliseconds only n2 answers.
  void Pass(int64_t ms) {
    for (int64_t passed = 0; passed < ms; passed += 50) Heartbeat();
  }

  NodeUnderTest n1_;
};

using Offsets = std::vector<uint64_t>;

TEST_F(SnapshotLeader, ProbesThePeersOffsetFirst) {
  EXPECT_EQ(n1_.CountMessages<AppendEntries>(), 0u);
  ASSERT_EQ(n1_.CountMessages<InstallSnapshot>(), 1u);
  EXPECT_EQ(n1_.LastMessage<InstallSnapshot>()->chunk, (SnapshotChunk{MakeSnapshot(), 0, ""}));
  EXPECT_TRUE(n1_.last_ready().snapshot_reads.empty());
}

TEST_F(SnapshotLeader, SendsPiecesAsThePeerWritesThem) {
  Answer(0, 0);
  EXPECT_EQ(Reads(), (Offsets{0, 10, 20, 30}));
  Read();
  EXPECT_EQ(n1_.LastMessage<InstallSnapshot>()->chunk, ChunkOf(MakeSnapshot(), 30));
  Answer(30, 0);
  EXPECT_EQ(Reads(), Offsets{}) << "what is not written is waited for";
  Answer(40, 20);
  EXPECT_EQ(Reads(), (Offsets{40, 50}));
}

TEST_F(SnapshotLeader, RetainsTheFileWhileThePeerMakesProgress) {
  const std::vector<Snapshot> file{MakeSnapshot()};
  EXPECT_TRUE(n1_.retained_snapshots().empty()) << "n3 may be gone";
  Answer(0, 0);
  EXPECT_EQ(n1_.retained_snapshots(), file);
  Pass(9'000);
  Answer(10, 10);
  Pass(9'000);
  EXPECT_EQ(n1_.retained_snapshots(), file);
  Answer(10, 10);
  Pass(2'000);
  EXPECT_TRUE(n1_.retained_snapshots().empty()) << "it has written no more for ten seconds";
  Answer(20, 20);
  EXPECT_EQ(n1_.retained_snapshots(), file);
  n1_.Receive(kN3, MakeAppendReply(Term(3), round(), AppendAccepted{Index(5)}));
  EXPECT_TRUE(n1_.retained_snapshots().empty()) << "it has all of it";
}

// A second has passed when its first answer comes.
TEST_F(SnapshotLeader, RetainsTheFileLongerForADistantPeer) {
  const uint64_t first = round();
  Pass(1'000);
  Follow(first);
  Answer(0, 0);
  Pass(13'500);
  EXPECT_EQ(n1_.retained_snapshots().size(), 1u);
  Pass(1'000);
  EXPECT_TRUE(n1_.retained_snapshots().empty());
}

TEST_F(SnapshotLeader, ReadsAShortLastChunk) {
  Answer(95, 95);
  ASSERT_EQ(n1_.last_ready().snapshot_reads.size(), 1u);
  EXPECT_EQ(n1_.last_ready().snapshot_reads[0], (SnapshotRead{MakeSnapshot(), 95, 5}));
  Read();
  Answer(100, 100);
  EXPECT_EQ(Reads(), Offsets{});
}

TEST_F(SnapshotLeader, ResumesAtThePeersOffset) {
  Answer(60, 60);
  EXPECT_EQ(Reads(), (Offsets{60, 70, 80, 90}));
}

TEST_F(SnapshotLeader, ResendsLostChunksAfterAHeartbeat) {
  Answer(0, 0);
  Read();
  Answer(10, 10);
  EXPECT_EQ(Reads(), Offsets{40});
  Read();
  Answer(10, 10);
  EXPECT_EQ(Reads(), Offsets{}) << "what follows may be under way";
  Heartbeat();
  Answer(10, 10);
  EXPECT_EQ(Reads(), Offsets{10}) << "one, until it is taken";
  Read();
  Answer(10, 10);
  EXPECT_EQ(Reads(), Offsets{}) << "once a heartbeat";
  Answer(20, 20);
  EXPECT_EQ(Reads(), (Offsets{20, 30, 40, 50}));
}

TEST_F(SnapshotLeader, ResendsLostChunksWhenTheRoundTripIsLongerThanAHeartbeat) {
  Answer(0, 0);
  Read();
  Heartbeat();
  const uint64_t after_four_chunks = probe();
  Answer(10, 10, after_four_chunks - 1);
  Read();
  Heartbeat();
  const uint64_t after_five_chunks = probe();
  Heartbeat();
  Answer(40, 10, after_four_chunks);
  EXPECT_EQ(Reads(), Offsets{}) << "the fifth chunk may be under way";
  Answer(40, 10, after_five_chunks);
  Answer(40, 40, after_five_chunks);
  EXPECT_EQ(Reads(), (Offsets{40, 50, 60, 70}));
}

TEST_F(SnapshotLeader, DoesNotResendOnALateReply) {
  Answer(0, 0);
  Read();
  const uint64_t earlier = probe();
  Heartbeat();
  Answer(0, 0, earlier);
  EXPECT_EQ(Reads(), Offsets{});
}

TEST_F(SnapshotLeader, SendsEntriesOnceThePeerHasTheSnapshot) {
  Answer(100, 100);
  n1_.ClearMessages();
  n1_.Propose();
  EXPECT_EQ(n1_.CountMessages<AppendEntries>(), 1u) << "n2's";
  n1_.Receive(kN3, MakeAppendReply(Term(3), round(), AppendAccepted{Index(5)}));
  ASSERT_NE(n1_.LastMessage<AppendEntries>(), nullptr);
  EXPECT_EQ(n1_.LastMessage<AppendEntries>()->prev, At(1, 5));
  EXPECT_EQ(n1_.LastMessage<AppendEntries>()->entries.size(), 3u);
}

TEST_F(SnapshotLeader, ReportsTheBytesSent) {
  for (const uint64_t offset : {0, 40, 80}) {
    Answer(offset, offset);
    Read();
  }
  n1_.Receive(kN3, MakeAppendReply(Term(3), 0, AppendAccepted{Index(5)}));
  EXPECT_EQ(n1_.events(), Events{(SnapshotSent{"n3", Index(5), 100, 100})});
}

TEST_F(SnapshotLeader, IgnoresAStaleAcknowledgement) {
  Answer(20, 20);
  n1_.ClearMessages();
  n1_.Receive(kN3, MakeAppendReply(Term(3), 1, AppendAccepted{Index(3)}));
  n1_.Receive(kN3, MakeAppendReply(Term(3), 1, AppendConflict{Index(6), Term(), Index(1)}));
  EXPECT_EQ(n1_.message_count(), 0u);
  Answer(30, 30);
  EXPECT_EQ(Reads(), Offsets{60});
}

TEST_F(SnapshotLeader, SendsHeartbeatsBesideTheTransfer) {
  n1_.ClearMessages();
  n1_.AdvanceTime(50);
  EXPECT_EQ(n1_.CountMessages<InstallSnapshot>(), 1u) << "a probe";
  ASSERT_EQ(n1_.CountMessages<AppendEntries>(), 1u) << "n2 has just acknowledged entries";
  EXPECT_EQ(n1_.LastMessage<AppendEntries>()->prev, At(1, 5));
  EXPECT_TRUE(n1_.LastMessage<AppendEntries>()->entries.empty());
  n1_.AdvanceTime(50);
  EXPECT_EQ(n1_.CountMessages<InstallSnapshot>(), 2u);
  EXPECT_EQ(n1_.CountMessages<AppendEntries>(), 3u);
}

TEST_F(SnapshotLeader, SendsNoProbeBetweenHeartbeats) {
  n1_.ClearMessages();
  n1_.Perform([](Raft* raft, Time) { raft->SendCatchUp("n3"); });
  EXPECT_EQ(n1_.CountMessages<AppendEntries>(), 1u);
  EXPECT_EQ(n1_.CountMessages<InstallSnapshot>(), 0u);
}

// Heartbeats overtake the chunks, which have a connection of their own.
TEST_F(SnapshotLeader, DoesNotResendOnAHeartbeatReply) {
  Answer(0, 0);
  Read();
  const uint64_t earlier = probe();
  n1_.AdvanceTime(50);
  Follow(round());
  Answer(10, 10, earlier);
  EXPECT_EQ(Reads(), Offsets{40});
}

TEST_F(SnapshotLeader, IsConfirmedByAPeerThatIsSentASnapshot) {
  Answer(0, 0);
  const uint64_t read = n1_.StartRead();
  n1_.AdvanceTime(50);  // n2, which was asked, says nothing: the heartbeat asks both
  Answer(0, 0);
  EXPECT_FALSE(n1_.IsReadConfirmed(read)) << "what is said about the file may be old";
  Follow(round());
  EXPECT_TRUE(n1_.IsReadConfirmed(read));
}

TEST_F(SnapshotLeader, SnapshotReceiverCountsForTheQuorumCheck) {
  for (int i = 0; i < 40; ++i) {
    n1_.AdvanceTime(50);
    Follow(round());
  }
  EXPECT_TRUE(n1_.raft().is_leader());
}

TEST_F(SnapshotLeader, KeepsSendingAnOlderFileWhileItExists) {
  Answer(0, 0);
  Read();
  n1_.Perform([](Raft* raft, Time) { raft->AdoptSnapshot(MakeSnapshot(3, 7, 8)); });
  Answer(10, 10);
  ASSERT_EQ(Reads(), Offsets{40});
  EXPECT_EQ(n1_.last_ready().snapshot_reads[0].snapshot, MakeSnapshot());
  n1_.ClearMessages();
  n1_.Perform([](Raft* raft, Time) { raft->OnSnapshotChunkRead({MakeSnapshot(), 40, ""}); });
  ASSERT_EQ(n1_.CountMessages<InstallSnapshot>(), 1u) << "begins with the newer one at once";
  EXPECT_EQ(n1_.LastMessage<InstallSnapshot>()->chunk,
            (SnapshotChunk{MakeSnapshot(3, 7, 8), 0, ""}));
  n1_.Receive(kN3, MakeInstallReply(3, probe(), MakeSnapshot(3, 7, 8), 0, 0));
  EXPECT_EQ(Reads(), (Offsets{0, 10, 20, 30}));
}

// n3 was to be sent the state at index 5. That file is gone, so it is sent the one at index 7.
class SnapshotLeaderWithNewIncarnation : public SnapshotLeader {
 protected:
  SnapshotLeaderWithNewIncarnation() {
    Answer(0, 0);
    n1_.Perform([](Raft* raft, Time) { raft->AdoptSnapshot(MakeSnapshot(3, 7, 8)); });
    n1_.Perform([](Raft* raft, Time) { raft->OnSnapshotChunkRead({MakeSnapshot(), 0, ""}); });
  }
};

TEST_F(SnapshotLeaderWithNewIncarnation, IgnoresRepliesAboutThePreviousFile) {
  n1_.Receive(kN3, MakeInstallReply(3, probe(), MakeSnapshot(), 50, 50));
  EXPECT_EQ(Reads(), Offsets{});
  n1_.Receive(kN3, MakeInstallReply(3, probe(), MakeSnapshot(3, 7, 8), 0, 0));
  EXPECT_EQ(Reads(), (Offsets{0, 10, 20, 30}));
}

TEST_F(SnapshotLeaderWithNewIncarnation, SendsNoChunkOfThePreviousFile) {
  n1_.Receive(kN3, MakeInstallReply(3, probe(), MakeSnapshot(3, 7, 8), 0, 0));
  n1_.ClearMessages();
  n1_.Perform([](Raft* raft, Time) { raft->OnSnapshotChunkRead(ChunkOf(MakeSnapshot(), 10)); });
  EXPECT_EQ(n1_.CountMessages<InstallSnapshot>(), 0u) << "its own bytes at 10 are still to come";
  n1_.Perform(
      [](Raft* raft, Time) { raft->OnSnapshotChunkRead(ChunkOf(MakeSnapshot(3, 7, 8), 10)); });
  EXPECT_EQ(n1_.CountMessages<InstallSnapshot>(), 1u);
}

TEST_F(SnapshotLeader, RetainsTheLogAfterTheSnapshotInTransfer) {
  Answer(10, 10);
  n1_.Perform([](Raft* raft, Time) { raft->AdoptSnapshot(MakeSnapshot(3, 7, 8)); });
  n1_.AdvanceTime(0);
  EXPECT_EQ(n1_.raft().log().base(), At(1, 5)) << "n3 will go on with entry 6";
}

TEST_F(SnapshotLeader, SendsTheNewerSnapshotIfTheLogWasCompactedMeanwhile) {
  Answer(100, 100);
  n1_.Perform([](Raft* raft, Time) { raft->AdoptSnapshot(MakeSnapshot(3, 7, 8)); });
  Pass(10'500);
  ASSERT_EQ(n1_.raft().log().base(), At(3, 7)) << "n3 has come no nearer";
  n1_.Receive(kN3, MakeAppendReply(Term(3), round(), AppendAccepted{Index(5)}));
  EXPECT_EQ(n1_.LastMessage<InstallSnapshot>()->chunk.snapshot, MakeSnapshot(3, 7, 8));
}

TEST_F(SnapshotLeader, RetriesAnUnreadableFileAtTheNextHeartbeat) {
  Answer(50, 50);
  n1_.ClearMessages();
  n1_.Perform([](Raft* raft, Time) { raft->OnSnapshotChunkRead({MakeSnapshot(), 50, ""}); });
  EXPECT_EQ(n1_.CountMessages<InstallSnapshot>(), 0u);
  n1_.AdvanceTime(50);
  Answer(50, 50);
  EXPECT_EQ(Reads(), (Offsets{50, 60, 70, 80}));
}

TEST_F(SnapshotLeader, StepsDownOnAHigherTerm) {
  n1_.Receive(kN3, MakeInstallReply(9, 1, MakeSnapshot(), 0, 0));
  EXPECT_FALSE(n1_.raft().is_leader());
  EXPECT_EQ(n1_.raft().term(), Term(9));
}

// --- What of the log is kept --------------------------------------------------------------------

// n1 leads in term 2; n2 and n3 have all of its log of 40 entries.
class Compaction : public testing::Test {
 protected:
  explicit Compaction(Options options = SmallChunkOptions())
      : n1_(RestoredState{{Term(1), {}}, {}, {}, {BootstrapEntry()}}, options) {
    n1_.Elect();
    for (int i = 0; i < 38; ++i) n1_.Propose();
    n1_.Persist();
    Acknowledge(kN2, 40);
    Acknowledge(kN3, 40);
  }
  void Acknowledge(const Member& peer, uint64_t match) {
    const uint64_t round = n1_.LastMessage<AppendEntries>()->round;
    n1_.Receive(peer, MakeAppendReply(Term(2), round, AppendAccepted{Index(match)}));
  }
  void Propose(int count) {
    for (int i = 0; i < count; ++i) n1_.Propose();
    n1_.Persist();
    Acknowledge(kN2, 40 + count);
  }
  void Take(uint64_t index) {
    n1_.Perform([&](Raft* raft, Time) { raft->AdoptSnapshot(MakeSnapshot(2, index)); });
  }
  Index base() { return n1_.raft().log().base().index; }

  NodeUnderTest n1_;
};

TEST_F(Compaction, DropsEntriesCoveredByTheSnapshot) {
  Take(30);
  EXPECT_EQ(n1_.raft().log().base(), At(2, 30));
  EXPECT_EQ(n1_.raft().log().last_index(), Index(40));
  EXPECT_EQ(n1_.raft().commit_index(), Index(40));
  EXPECT_EQ(*n1_.raft().log().configuration(), (Configuration{kCluster, {kN1, kN2, kN3}}));
  Take(20);
  EXPECT_EQ(n1_.raft().snapshot()->last_included, At(2, 30)) << "an older one is none";
}

TEST_F(Compaction, RetainsEntriesForASlowFollowerWhileItResponds) {
  Propose(10);
  Take(50);
  EXPECT_EQ(base(), Index(40));
  Acknowledge(kN3, 45);
  EXPECT_EQ(base(), Index(45));
  for (int i = 0; i < 12; ++i) {
    n1_.AdvanceTime(50);
    Acknowledge(kN2, 50);
  }
  EXPECT_EQ(base(), Index(50)) << "n3 is silent";
}

TEST_F(Compaction, CountsNothingBeyondTheLog) {
  n1_.Propose();
  n1_.Persist();
  Acknowledge(kN2, 99);
  EXPECT_EQ(n1_.raft().commit_index(), Index(40));
  Acknowledge(kN2, 41);
  EXPECT_EQ(n1_.raft().commit_index(), Index(41));
}

class CompactionOfMuch : public Compaction {
 protected:
  static Options Limits() {
    Options options;
    options.keep_log_bytes = 5 * 32;  // five entries
    options.max_log_bytes = 8 * 32;
    return options;
  }
  CompactionOfMuch() : Compaction(Limits()) {}
};

TEST_F(CompactionOfMuch, RetainsTrailingEntries) {
  Take(40);
  EXPECT_EQ(base(), Index(35));
  Propose(2);
  EXPECT_EQ(base(), Index(37)) << "goes on without another snapshot";
}

TEST_F(CompactionOfMuch, KeepsNoMoreForASlowFollowerThanItsLimit) {
  Propose(20);
  Take(60);
  EXPECT_EQ(base(), Index(52));
}

TEST(CompactionOfALongLog, TakesManySteps) {
  std::vector<EntryRef> log{BootstrapEntry()};
  for (uint64_t i = 2; i <= 20'000; ++i) log.push_back(NoOpEntry(1, i));
  NodeUnderTest n1(RestoredState{{Term(1), {}}, MakeSnapshot(1, 19'900), {}, std::move(log)},
                   SmallChunkOptions());
  EXPECT_EQ(n1.raft().log().base(), At(1, 4'000));
  for (int i = 0; i < 3; ++i) n1.AdvanceTime(0);
  EXPECT_EQ(n1.raft().log().base(), At(1, 16'000));
  for (int i = 0; i < 3; ++i) n1.AdvanceTime(0);
  EXPECT_EQ(n1.raft().log().base(), At(1, 19'900));
}
}  // namespace
}  // namespace tidemark::raft
