// A term that has happened twice, after a rollback (docs/internals/consensus.md, two histories).
#include <cstdint>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/raft/raft.h"
#include "node/raft/term_hashes.h"
#include "node/raft/testing/node_under_test.h"
#include "node/raft/testing/snapshots.h"

namespace tidemark::raft {
namespace {

// Both histories have entry 1, and term 2 from entry 2 to 4, but with other stamps. The one that n1
// has ends there. The other one goes on with term 3.
std::vector<EntryRef> History(uint32_t stamp) {
  const auto entry = [](uint64_t index, auto body) {
    return std::make_shared<const Entry>(Entry{At(2, index), std::move(body)});
  };
  return {BootstrapEntry(), entry(2, NoOp{TermStamp(stamp)}), entry(3, Payload("8 bytes.")),
          entry(4, Payload("8 bytes."))};
}
constexpr uint32_t kOwnStamp = 0xa;
constexpr uint32_t kOtherStamp = 0xb;

Log LedOn(uint32_t stamp) {
  Log log(History(stamp));
  log.Append(NoOpEntry(3, 5));
  log.Append(NoOpEntry(3, 6));
  return log;
}

TermHashes HashesOfLedOn(uint32_t stamp) {
  TermHashes hashes;
  hashes.BeginTerm(At(1, 1), TermStamp(1));
  hashes.BeginTerm(At(2, 2), TermStamp(stamp));
  hashes.BeginTerm(At(3, 5), TermStamp(3));
  return hashes;
}

NodeUnderTest Committed(uint64_t committed) {
  return NodeUnderTest(RestoredState{{Term(2), {}}, {}, {}, History(kOwnStamp), Index(committed)});
}

// What the leader of term 3 sends after `prev`, up to `last`.
AppendEntries Behind(const Log& log, uint64_t prev, uint64_t last) {
  AppendEntries append = MakeAppendEntries(3, {log.TermAt(Index(prev)), Index(prev)}, {}, last);
  for (uint64_t at = prev + 1; at <= last; ++at) append.entries.push_back(log.At(Index(at)));
  append.prev_hash = log.HashAt(Index(prev));
  return append;
}

RequestVote Candidacy(const Log& log, ElectionKind election_kind) {
  return {election_kind, Term(4), log.last_position(), log.RecentTermsAt(log.last_index())};
}

TEST(TwoHistories, HashesAreTheSameWithAndWithoutTheEntries) {
  Log log = LedOn(kOwnStamp);
  log.CompactTo(Index(6));
  const TermHashes hashes = HashesOfLedOn(kOwnStamp);
  for (uint64_t index = 0; index <= 6; ++index) {
    EXPECT_EQ(log.HashAt(Index(index)), hashes.HashAt(Index(index))) << index;
    EXPECT_EQ(HashesDiffer(log.HashAt(Index(index)), LedOn(kOtherStamp).HashAt(Index(index))),
              index >= 2);
  }
}

TEST(TwoHistories, UncommittedEntriesAreReplaced) {
  const Log other = LedOn(kOtherStamp);
  NodeUnderTest n1 = Committed(1);
  n1.Receive(kN2, Behind(other, 4, 6));
  EXPECT_EQ(std::get<AppendConflict>(n1.LastMessage<AppendReply>()->result),
            (AppendConflict{Index(4), {}, Index(2)}));
  EXPECT_EQ(n1.raft().commit_index(), Index(1));
  n1.Receive(kN2, Behind(other, 1, 6));
  EXPECT_EQ(std::get<AppendAccepted>(n1.LastMessage<AppendReply>()->result).match_index, Index(6));
  EXPECT_EQ(*n1.raft().log().At(Index(2)), *other.At(Index(2)));
  EXPECT_EQ(n1.raft().log().HashAt(Index(6)), other.HashAt(Index(6)));
}

TEST(TwoHistories, DivergentCommitNoticeCommitsNothing) {
  NodeUnderTest n1 = Committed(1);
  n1.Receive(kN2, CommitNotice{Term(3), At(2, 4), LedOn(kOtherStamp).HashAt(Index(4))});
  EXPECT_EQ(n1.raft().commit_index(), Index(1));
  n1.Receive(kN2, CommitNotice{Term(3), At(2, 4), LedOn(kOwnStamp).HashAt(Index(4))});
  EXPECT_EQ(n1.raft().commit_index(), Index(4));
}

TEST(TwoHistories, HeartbeatRevealsDivergentCommittedEntries) {
  for (const uint64_t committed : {2, 4}) {
    NodeUnderTest n1 = Committed(committed);
    n1.Receive(kN2, Behind(LedOn(kOtherStamp), 4, 4));
    EXPECT_EQ(n1.last_ready().contradicted_index, Index(committed));
    n1.Receive(kN2, Ping{Term(3), kBootId});
    EXPECT_EQ(n1.message_count(), 0u);
  }
}

TEST(TwoHistories, DivergenceIsDetectedInTheCompactedLog) {
  for (const uint32_t stamp : {kOwnStamp, kOtherStamp}) {
    for (const uint64_t prev : {1, 3}) {
      NodeUnderTest n1(RestoredState{
          {Term(3), {}}, MakeSnapshot(3, 6), At(3, 6), {}, {}, {}, HashesOfLedOn(kOwnStamp)});
      n1.Receive(kN2, Behind(LedOn(stamp), prev, 3));
      EXPECT_EQ(n1.last_ready().contradicted_index.has_value(), stamp != kOwnStamp) << prev;
    }
  }
}

TEST(TwoHistories, VoterRejectsACandidateThatContradictsCommittedEntries) {
  for (const ElectionKind election_kind :
       {ElectionKind::kPreVote, ElectionKind::kElection, ElectionKind::kTransfer}) {
    const auto grants = [election_kind](uint64_t committed, const Log& candidates) {
      NodeUnderTest n1 = Committed(committed);
      n1.Receive(kN2, Candidacy(candidates, election_kind));
      return n1.LastMessage<Vote>()->granted;
    };
    EXPECT_TRUE(grants(4, LedOn(kOwnStamp)));
    EXPECT_TRUE(grants(1, LedOn(kOtherStamp)));
    EXPECT_FALSE(grants(2, LedOn(kOtherStamp)));
    EXPECT_FALSE(grants(4, Log({BootstrapEntry(), History(kOwnStamp)[1], NoOpEntry(3, 3)})));
  }
}

TEST(TwoHistories, DivergentSnapshotDoesNotOverwriteCommittedEntries) {
  for (const uint32_t stamp : {kOwnStamp, kOtherStamp}) {
    NodeUnderTest n1 = Committed(3);
    n1.Receive(kN2, InstallSnapshot{Term(3), 1, ChunkOf(MakeSnapshot(3, 6), 0), kBootId,
                                    LedOn(stamp).RecentTermsAt(Index(6))});
    EXPECT_EQ(n1.last_ready().contradicted_index.has_value(), stamp != kOwnStamp);
    EXPECT_EQ(n1.last_ready().snapshot_chunks.empty(), stamp != kOwnStamp);
  }
}

TEST(TwoHistories, InstalledSnapshotIsCheckedForDivergence) {
  NodeUnderTest n1 = Committed(3);
  n1.Perform([](Raft* raft, Time now) {
    raft->OnSnapshotInstalled(now, MakeSnapshot(3, 6), HashesOfLedOn(kOtherStamp));
  });
  EXPECT_EQ(n1.last_ready().contradicted_index, Index(3));
}

TEST(TwoHistories, LogDoesNotContinueADivergentSnapshot) {
  NodeUnderTest installs = Committed(1);
  installs.Perform([](Raft* raft, Time now) {
    raft->OnSnapshotInstalled(now, MakeSnapshot(2, 3), HashesOfLedOn(kOtherStamp));
  });
  // It has crashed before the log's new base was on disk.
  NodeUnderTest restarts(RestoredState{{Term(2), {}},
                                       MakeSnapshot(2, 3),
                                       {},
                                       History(kOwnStamp),
                                       {},
                                       {},
                                       HashesOfLedOn(kOtherStamp)});
  for (NodeUnderTest* n1 : {&installs, &restarts}) {
    EXPECT_EQ(n1->raft().log().last_position(), At(2, 3));
    EXPECT_EQ(n1->raft().log().HashAt(Index(3)), LedOn(kOtherStamp).HashAt(Index(3)));
    EXPECT_TRUE(std::holds_alternative<LogBase>(n1->last_ready().records.back()));
  }
}

TEST(TwoHistories, DivergentEntryDoesNotDisproveARollback) {
  NodeUnderTest n1 = Committed(1);
  n1.Receive(kN2,
             RollbackNotice{Term(3), 1, At(2, 4), kBootId, LedOn(kOtherStamp).HashAt(Index(4))});
  EXPECT_EQ(n1.raft().lost_entry(), At(2, 4));
}

TEST(TwoHistories, DivergentRemovalIsIgnored) {
  for (const uint32_t stamp : {kOwnStamp, kOtherStamp}) {
    NodeUnderTest n1 = Committed(3);
    n1.Receive(kN2, RemovalNotice{Index(6), LedOn(stamp).RecentTermsAt(Index(6))});
    EXPECT_EQ(n1.raft().removal_index(), Index(stamp == kOwnStamp ? 6 : 0));
  }
}

}  // namespace
}  // namespace tidemark::raft
