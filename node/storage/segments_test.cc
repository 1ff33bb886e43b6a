// Tests what the remaining segments say after earlier ones have been removed, and how a node starts
// from them.
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/raft/types.h"
#include "node/storage/node_storage.h"
#include "node/storage/snapshot/snapshot_names.h"
#include "node/storage/testing/storage_testing.h"
#include "node/storage/wal/segment.h"

namespace tidemark::storage {
namespace {

class Segments : public testing::Test {
 protected:
  Segments() { Open(); }

  void Open() {
    storage_ = {};
    absl::StatusOr<NodeStorage> opened = node_.Open();
    ASSERT_TRUE(opened.ok()) << opened.status();
    storage_ = *std::move(opened);
  }
  void Store(const server::Record& record) {
    storage_.log->Append({record});
    ASSERT_EQ(storage_.log->Sync(), absl::OkStatus());
  }
  // Appends entries of term 1 until there are `segments` segments.
  void Fill(size_t segments) {
    while (node_.Segments().size() < segments) {
      Store(EntryRecord(++last_, 1, std::string(300, '7')));
    }
  }
  void Snapshot(uint64_t term, uint64_t index) {
    const raft::LogPosition at{Term(term), Index(index)};
    ASSERT_EQ(TakeSnapshot(storage_.snapshots.get(), at), absl::OkStatus());
  }
  void DropBelow(uint64_t first) {
    ASSERT_EQ(storage_.log->DropBelow(Index(first)), absl::OkStatus());
  }

  SimulatedNode node_;
  NodeStorage storage_;
  uint64_t last_ = 0;
};

TEST_F(Segments, RestateAQuarantineSoThatTheFirstCanGo) {
  Store(server::QuarantineRecord{Index(3)});
  Fill(3);
  Snapshot(1, last_);
  DropBelow(last_);
  ASSERT_GT(node_.Segments().front(), 1u) << "the segment with the record is gone";
  Open();
  EXPECT_EQ(storage_.recovered.quarantine.index, Index(3));
}

TEST_F(Segments, AreDroppedAFewAtATime) {
  node_.segment_bytes = uint64_t{4} << 20;
  Fill(2);
  Open();
  while (node_.Segments().size() < 12) Store(EntryRecord(++last_, 1, std::string(3'000'000, '7')));
  DropBelow(last_);
  EXPECT_EQ(node_.Segments().size(), 10u);
  while (*storage_.log->PreallocateStep()) continue;
  EXPECT_EQ(node_.Segments().size(), 1u);
}

TEST_F(Segments, ArePreparedTwiceAsFastAsTheLogGrows) {
  node_.segment_bytes = uint64_t{4} << 20;
  Open();
  Fill(2);
  const auto parts_until_a_pause = [&] {
    int parts = 0;
    while (!storage_.log->can_pause_preallocation() && *storage_.log->PreallocateStep()) ++parts;
    return parts;
  };
  parts_until_a_pause();
  for (const int parts : {1, 3, 8}) {
    Store(EntryRecord(++last_, 1, std::string(parts * (size_t{64} << 10), '7')));
    EXPECT_EQ(parts_until_a_pause(), 2 * parts);
  }
}

TEST_F(Segments, ArePreparedWithoutPausesWhileSpaceIsScarce) {
  node_.segment_bytes = uint64_t{4} << 20;
  node_.files.set_capacity_bytes(uint64_t{12} << 20);
  Open();
  int parts = 1;
  while (!storage_.log->can_pause_preallocation() && *storage_.log->PreallocateStep()) ++parts;
  EXPECT_GE(parts, 64);
}

TEST_F(Segments, ArePreparedWithoutPausesIfPreallocationFails) {
  node_.segment_bytes = uint64_t{4} << 20;
  Open();
  node_.files.set_capacity_bytes(node_.files.used_bytes() + (uint64_t{1} << 20));
  ASSERT_TRUE(*storage_.log->PreallocateStep());
  node_.files.set_capacity_bytes(uint64_t{1} << 30);
  while (*storage_.log->PreallocateStep()) ASSERT_FALSE(storage_.log->can_pause_preallocation());
  EXPECT_FALSE(storage_.log->is_low_on_space());
}

TEST_F(Segments, AreDroppedWithoutPauses) {
  node_.segment_bytes = uint64_t{4} << 20;
  Open();
  while (node_.Segments().size() < 6) Store(EntryRecord(++last_, 1, std::string(1'500'000, '7')));
  while (*storage_.log->PreallocateStep()) continue;
  EXPECT_TRUE(storage_.log->can_pause_preallocation());
  DropBelow(last_);
  EXPECT_FALSE(storage_.log->can_pause_preallocation());
}

TEST_F(Segments, AreAllocatedInOneStepOnlyWhileBatchesAreLarge) {
  node_.segment_bytes = uint64_t{1} << 20;
  Open();
  const auto steps_after_batches_of = [&](size_t bytes) {
    const size_t segments = node_.Segments().size() + 2;
    while (node_.Segments().size() < segments) {
      Store(EntryRecord(++last_, 1, std::string(bytes, '7')));
    }
    int steps = 1;
    while (*storage_.log->PreallocateStep()) ++steps;
    return steps;
  };
  EXPECT_EQ(steps_after_batches_of(200'000), 1);
  EXPECT_EQ(steps_after_batches_of(10'000), 16);
  EXPECT_EQ(steps_after_batches_of(200'000), 1);

  // A segment that is used again has old records, so its zeros are written.
  const size_t segments = node_.Segments().size() + 1;
  while (node_.Segments().size() < segments) {
    Store(EntryRecord(++last_, 1, std::string(200'000, '7')));
  }
  DropBelow(last_);
  const uint64_t before = node_.files.operation_count();
  while (*storage_.log->PreallocateStep()) continue;
  EXPECT_GT(node_.files.operation_count() - before, 16u);
}

TEST_F(Segments, LeaveNoRoomToASnapshotOfAMuchLargerState) {
  Store(EntryRecord(1, 1));
  const uint64_t before = node_.files.used_bytes();
  Random random(1);
  std::string state(1'000'000, '\0');
  for (char& c : state) c = static_cast<char>(random.Next());
  raft::Snapshot large{{Term(1), Index(1)}, {ClusterId(0xc1), {Member{"n1", Incarnation(11)}}}};
  ASSERT_EQ(storage_.snapshots->BeginSnapshot(large), absl::OkStatus());
  ASSERT_EQ(storage_.snapshots->AppendState(state), absl::OkStatus());
  large = *storage_.snapshots->FinishSnapshot();
  Snapshot(1, 2);
  EXPECT_TRUE(absl::IsNotFound(storage_.snapshots->ReadChunk({large, 0, 1}).status()));
  EXPECT_LT(node_.files.used_bytes(), before + state.size() / 10);
}

TEST_F(Segments, RestateAMarkSoThatTheFirstCanGo) {
  const server::RollbackRecord mark{{Term(2), Index(3)}};
  Store(mark);
  Fill(3);
  Snapshot(1, last_);
  DropBelow(last_);
  ASSERT_GT(node_.Segments().front(), 1u) << "the segment with the record is gone";
  Open();
  EXPECT_EQ(storage_.recovered.rolled_back, mark);
}

TEST_F(Segments, RestateThatTheNodeWasRemoved) {
  const server::RemovalRecord removal{Index(3)};
  Store(removal);
  Fill(3);
  Snapshot(1, last_);
  DropBelow(last_);
  ASSERT_GT(node_.Segments().front(), 1u) << "the segment with the record is gone";
  Open();
  EXPECT_EQ(storage_.recovered.removal, removal);
}

// Otherwise the node would vote twice in a term, and use numbers twice.
TEST_F(Segments, RestateWhatWasStoredBeforeTheLastStart) {
  const raft::NewIncarnation incarnation{Incarnation(12)};
  const raft::HardState vote{Term(4), {"n3", Incarnation(33)}};
  const server::WriterRegistrationRecord number{5};
  const server::QuarantineRecord quarantine{Index(3)};
  Store(incarnation);
  Store(vote);
  Store(number);
  Store(quarantine);
  Open();
  Fill(3);
  Snapshot(1, last_);
  DropBelow(last_);
  ASSERT_GT(node_.Segments().front(), 1u) << "the segment with the records is gone";
  Open();
  EXPECT_EQ(storage_.recovered.new_incarnation, incarnation);
  EXPECT_EQ(storage_.recovered.hard_state, vote);
  EXPECT_EQ(storage_.recovered.writer_registration, number);
  EXPECT_EQ(storage_.recovered.quarantine, quarantine);
}

// A segment is kept as long as its last entry may be needed.
TEST_F(Segments, AreKeptForTheirLastEntry) {
  Fill(2);
  const uint64_t highest = last_ - 1;  // entry last_ has begun the second segment
  Snapshot(1, highest);
  DropBelow(highest);
  EXPECT_EQ(node_.Segments(), (std::vector<uint64_t>{1, 2}));
  DropBelow(highest + 1);
  EXPECT_EQ(node_.Segments(), std::vector<uint64_t>{2});
}

// A crash may come after a snapshot has been installed, and before the log has been adapted to it.
TEST_F(Segments, OfALogThatDisagreesWithTheSnapshotSayNothing) {
  for (uint64_t index = 1; index <= 8; ++index) Store(EntryRecord(index, 1));
  Snapshot(2, 5);
  const raft::LogPosition base{Term(2), Index(5)};
  for (int starts = 0; starts < 2; ++starts) {
    Open();
    EXPECT_TRUE(storage_.recovered.log.empty());
    EXPECT_EQ(storage_.recovered.log_base, base);
  }
  // The result must be durable, too.
  Store(EntryRecord(6, 2));
  Open();
  ASSERT_EQ(storage_.recovered.log.size(), 1u);
  EXPECT_EQ(storage_.recovered.log[0]->position.term, Term(2));
}

// Such a node is sent no snapshots, so an older copy of its log has been put beside the newest one.
TEST_F(Segments, OfTheOnlyVoterReachUpToItsSnapshot) {
  Store(raft::NewIncarnation{Incarnation(11)});  // the only voter in TakeSnapshot
  for (uint64_t index = 1; index <= 8; ++index) Store(EntryRecord(index, 1));
  Snapshot(1, 8);
  Open();
  const SimulatedFileSystem before = node_.files;
  Snapshot(1, 9);
  storage_ = {};
  const absl::Status refused = node_.Open().status();
  ASSERT_TRUE(absl::IsDataLoss(refused)) << refused;
  const std::string text(refused.message());
  EXPECT_EQ(text.find(SimulatedNode::SegmentPath(1) + " is damaged at byte "), 0u) << refused;
  EXPECT_NE(text.find("ends with entry 8 here, and the snapshot"), std::string::npos) << refused;

  // Learners do not change that: only a voter can have committed the entries.
  node_.files = before;
  Open();
  const raft::ConfiguredMember learner({"n2", Incarnation(22)}, MemberRole::kLearner);
  const raft::LogPosition at{Term(1), Index(9)};
  ASSERT_EQ(TakeSnapshot(storage_.snapshots.get(), at, {}, {learner}), absl::OkStatus());
  storage_ = {};
  EXPECT_EQ(node_.Open().status(), refused);
}

// Somebody has put a newer snapshot there from elsewhere, and can take it away again.
TEST_F(Segments, ThatAreRefusedKeepTheirSnapshot) {
  Store(raft::NewIncarnation{Incarnation(11)});  // the only voter in TakeSnapshot
  Fill(3);
  Snapshot(1, last_);
  DropBelow(last_);
  const std::string path =
      SimulatedNode::PathOf(SnapshotName(raft::LogPosition{Term(1), Index(last_)}));
  const std::string own = node_.files.ReadContents(path);
  Snapshot(1, last_ + 9);
  storage_ = {};
  node_.files.SetContents(path, own);
  EXPECT_TRUE(absl::IsDataLoss(node_.Open().status()));
  ASSERT_TRUE(node_.files.Exists(path));
  const raft::LogPosition foreign{Term(1), Index(last_ + 9)};
  ASSERT_EQ(node_.files.Remove(SimulatedNode::PathOf(SnapshotName(foreign))), absl::OkStatus());
  Open();
  EXPECT_EQ(storage_.recovered.snapshot->last_included.index, Index(last_));
}

// Operators may delete the newest segments, and a copy that was made too early lacks them.
TEST_F(Segments, SayThatAnotherFollowsBeforeItIsUsed) {
  Fill(3);
  for (const uint64_t missing : {3u, 2u}) {
    ASSERT_EQ(node_.files.Remove(SimulatedNode::SegmentPath(missing)), absl::OkStatus());
    storage_ = {};
    const absl::Status refused = node_.Open().status();
    ASSERT_TRUE(absl::IsDataLoss(refused)) << refused;
    const std::string where = SimulatedNode::SegmentPath(missing) + " is damaged at byte 0: it is ";
    EXPECT_EQ(std::string(refused.message()).find(where + "missing"), 0u) << refused;
  }
}

// They are prepared under other names.
TEST_F(Segments, AreNamedByErrors) {
  Fill(2);
  storage_.log->Append({EntryRecord(++last_, 1, "7")});
  node_.files.FailNext();
  const absl::Status failed = storage_.log->Sync();
  EXPECT_NE(failed.message().find(SimulatedNode::SegmentPath(2)), std::string::npos) << failed;
}

// The process was killed after it had named a segment, and before that name was on disk. The next
// one acknowledges what it writes there, so the name must not be lost if the power fails then.
TEST_F(Segments, ThatWereFoundAtAStartKeepTheirNames) {
  Fill(2);
  const std::string named = SimulatedNode::SegmentPath(2);
  const std::string prepared = SimulatedNode::PathOf("spare");
  ASSERT_EQ(node_.files.Rename(named, prepared), absl::OkStatus());
  ASSERT_EQ(node_.files.SyncDirectory("data/n1"), absl::OkStatus());
  ASSERT_EQ(node_.files.Rename(prepared, named), absl::OkStatus());
  Open();
  Random random(1);
  for (int crash = 0; crash < 20; ++crash) {
    SimulatedNode crashed;
    crashed.files = node_.files;
    crashed.files.Crash(&random);
    ASSERT_EQ(crashed.Segments(), (std::vector<uint64_t>{1, 2}));
  }
}

// The same for the directory itself.
TEST_F(Segments, AreInADirectoryThatKeepsItsName) {
  SimulatedNode node;
  ASSERT_EQ(node.files.MakeDirectories("data/new"), absl::OkStatus());
  ASSERT_EQ(node.files.Rename("data/new", "data/n1"), absl::OkStatus());
  ASSERT_EQ(node.Open().status(), absl::OkStatus());
  Random random(1);
  for (int crash = 0; crash < 20; ++crash) {
    SimulatedFileSystem crashed = node.files;
    crashed.Crash(&random);
    ASSERT_TRUE(crashed.Exists("data/n1"));
  }
}

// The trailer is written when the next segment's name is durable. If a crash comes in between,
// nothing in that segment has been acknowledged.
TEST_F(Segments, MayFollowWithoutBeingAnnouncedAfterACrash) {
  Fill(1);
  node_.files.StartTrace();
  Fill(2);
  size_t announced = 0;
  size_t unannounced = 0;
  Random random(1);
  node_.files.EnumerateCrashes(&random, [&](size_t, SimulatedFileSystem* after) {
    SimulatedNode crashed;
    crashed.files = *after;
    const size_t segments = crashed.Segments().size();
    const std::string first = crashed.files.ReadContents(SimulatedNode::SegmentPath(1));
    const bool says = first.find_last_not_of('\0') >= first.size() - kSegmentTrailerBytes;
    if (segments == 2) ++(says ? announced : unannounced);
    absl::StatusOr<NodeStorage> opened = crashed.Open();
    ASSERT_TRUE(opened.ok()) << opened.status();
    opened->log->Append({HardStateRecord(9)});
    ASSERT_EQ(opened->log->Sync(), absl::OkStatus());
  });
  EXPECT_GT(announced, 0u);
  EXPECT_GT(unannounced, 0u);
}

TEST_F(Segments, InWhichATermOrANumberGoesBackAreDamaged) {
  const std::vector<std::vector<server::Record>> impossible = {
      {raft::HardState{Term(4), {}}, raft::HardState{Term(3), {}}},
      {server::WriterRegistrationRecord{5}, server::WriterRegistrationRecord{4}},
  };
  for (const std::vector<server::Record>& records : impossible) {
    SimulatedNode node;
    {
      absl::StatusOr<NodeStorage> opened = node.Open();
      ASSERT_TRUE(opened.ok()) << opened.status();
      opened->log->Append(records);
      ASSERT_EQ(opened->log->Sync(), absl::OkStatus());
    }
    const absl::Status refused = node.Open().status();
    EXPECT_TRUE(absl::IsDataLoss(refused)) << refused;
    EXPECT_NE(refused.message().find("goes back from"), absl::string_view::npos) << refused;
  }
}

TEST_F(Segments, ThatIsShorterThanItsHeaderSaysIsDamage) {
  Fill(2);
  storage_ = {};
  const std::string path = SimulatedNode::SegmentPath(2);
  const std::string bytes = node_.files.ReadContents(path);
  node_.files.SetContents(path, bytes.substr(0, bytes.size() - 1));
  const absl::Status refused = node_.Open().status();
  EXPECT_TRUE(absl::IsDataLoss(refused)) << refused;
}

}  // namespace
}  // namespace tidemark::storage
