// Answers that must have no effect: about a snapshot for another leadership, about something that
// was never sent, and those that a follower does not give any more. One node is real; the test
// plays its peers and its disk.
#include <cstdint>
#include <string>

#include "gtest/gtest.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::raft {
namespace {

constexpr BootId kOtherBoot(0x07e);

// 100 bytes, of the state at this place.
Snapshot StateAt(LogPosition at) { return {at, {kCluster, {kN1, kN2, kN3}}, 100, 7}; }

// --- A leader -----------------------------------------------------------------------------------

// n1 leads in term 3, which begins with entry 3. Both peers have been sent that entry.
class MangledAnswers : public testing::Test {
 protected:
  MangledAnswers() : n1_(2, {BootstrapEntry(), NoOpEntry(1, 2)}) {
    n1_.Elect();
    n1_.Persist();
  }

  // Returns how many messages the leader sends when n3 refuses what follows `prev`.
  size_t SentFor(uint64_t prev, uint64_t first) {
    const size_t before = n1_.CountMessages<AppendEntries>();
    n1_.Receive(kN3,
                MakeAppendReply(Term(3), 1, AppendConflict{Index(prev), Term(), Index(first)}));
    return n1_.CountMessages<AppendEntries>() - before;
  }

  NodeUnderTest n1_;
};

TEST_F(MangledAnswers, ConflictBeyondTheSentEntriesIsIgnored) {
  EXPECT_EQ(SentFor(50, 40), 0u);
  EXPECT_EQ(SentFor(2, 1), 1u);
}

// n1 leads in term 3 and has to send n3 the state at index 5.
class LateAnswersAboutASnapshot : public testing::Test {
 protected:
  LateAnswersAboutASnapshot()
      : n1_(RestoredState{{Term(2), {}}, StateAt(At(1, 5)), At(1, 5), {NoOpEntry(1, 6)}}) {
    n1_.Elect();
    n1_.Persist();
    n1_.Receive(kN3, MakeAppendReply(Term(3), 1, AppendConflict{Index(6), Term(), Index(1)}));
  }
  // Returns how much the leader reads when n3 says that it has everything before `offset`.
  size_t ReadFor(const ProbeEcho& echo, uint64_t offset = 50) {
    n1_.Receive(kN3, InstallReply{Term(3), echo, At(1, 5), 100, 7, offset, offset});
    return n1_.last_ready().snapshot_reads.size();
  }
  NodeUnderTest n1_;
};

TEST_F(LateAnswersAboutASnapshot, AreIgnoredFromAnOlderTerm) {
  EXPECT_EQ(ReadFor({kBootId, Term(2), 1}), 0u);
  EXPECT_EQ(ReadFor({kBootId, Term(3), 1}), 1u);
}

TEST_F(LateAnswersAboutASnapshot, AreIgnoredFromAnotherBoot) {
  EXPECT_EQ(ReadFor({kOtherBoot, Term(3), 1}), 0u);
}

// --- A follower ---------------------------------------------------------------------------------

// n2 sent n1 a chunk in term 3. Before n1's disk has it, n2 leads again, in term 5.
class LatePieces : public testing::Test {
 protected:
  LatePieces() : n1_(2, {BootstrapEntry(), NoOpEntry(1, 2)}) {
    n1_.Receive(kN2, InstallSnapshot{Term(3), 4, {kState, 0, std::string(100, 'x')}, kOtherBoot});
    n1_.Receive(kN2, AppendEntries{Term(5), At(1, 1), {}, Index(), 1, kOtherBoot});
    n1_.Persist();
    n1_.ClearMessages();
    n1_.Perform([&](Raft* raft, Time) { raft->OnChunkWritten(kState, 100, true); });
  }
  const Snapshot kState = StateAt(At(2, 9));
  NodeUnderTest n1_;
};

TEST_F(LatePieces, AreNotAcknowledgedUnderALaterTerm) {
  n1_.Perform([&](Raft* raft, Time now) { raft->OnSnapshotInstalled(now, kState); });
  EXPECT_EQ(n1_.CountMessages<AppendReply>(), 0u);
}

}  // namespace
}  // namespace tidemark::raft
