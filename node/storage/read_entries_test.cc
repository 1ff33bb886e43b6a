#include "node/storage/wal/read_entries.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/kv/commands/command_bytes.h"
#include "node/storage/node_storage.h"
#include "node/storage/testing/simulated_file_system.h"
#include "node/storage/wal/segment.h"

namespace tidemark::storage {
namespace {

// A segment has about 25 entries.
class CommittedEntries : public ::testing::Test {
 protected:
  // All have one term, so only their order on disk tells a replaced entry from its successor.
  void Append(uint64_t count) {
    for (; count > 0; --count) {
      const protocol::Write write{std::to_string(++written_), std::string(500, '1')};
      log_.push_back(std::make_shared<raft::Entry>(
          raft::Entry{{Term(1), Index(log_.size() + 1)}, kv::EncodeCommand({{1, 1, 1}, write})}));
      storage_.log->Append({log_.back()});
    }
    storage_.log->RecordCommitIndex(Index(committed_));
    ASSERT_TRUE(storage_.log->Sync().ok());
  }
  void AppendCommitted(uint64_t count) {
    for (; count > 0; --count) {
      committed_ = log_.size();
      Append(1);
    }
  }
  absl::StatusOr<raft::EntryBatch> Read(uint64_t first) { return reader_.Read(Index(first)); }

  SimulatedFileSystem files_;
  NodeStorage storage_ = *OpenNodeStorage(&files_, "data", {"n1", {"n1"}}, Incarnation(1),
                                          {.segment_bytes = 16 << 10});
  EntryReader reader_{&files_, "data/n1"};
  std::vector<raft::EntryRef> log_;
  uint64_t committed_ = 0;
  int written_ = 0;
};

TEST_F(CommittedEntries, AreNeverThoseThatWereReplaced) {
  Random random(1);
  for (int round = 0; round < 30; ++round) {
    log_.resize(committed_ + random.Next() % (log_.size() - committed_ + 1));
    committed_ += random.Next() % (log_.size() - committed_ + 1);
    Append(1 + random.Next() % 60);
  }
  Append(1);
  ASSERT_GT(committed_, 100u);
  for (uint64_t first = 1; first <= log_.size(); ++first) {
    const absl::StatusOr<raft::EntryBatch> entries = Read(first);
    ASSERT_TRUE(entries.ok()) << entries.status();
    ASSERT_EQ(entries->empty(), first > committed_) << first;
    ASSERT_LT(entries->size(), 30u);
    for (uint64_t index = first; const raft::EntryRef& entry : *entries) {
      ASSERT_LE(index, committed_);
      ASSERT_TRUE(*entry == *log_[index++ - 1]) << first;
    }
  }
}

TEST_F(CommittedEntries, AreNeverThoseThatASnapshotHasReplaced) {
  Append(10);
  storage_.log->Append({raft::LogBase{{Term(1), Index(10)}}});
  AppendCommitted(4);
  EXPECT_EQ(Read(5)->size(), 0u);
  EXPECT_EQ(Read(11)->size(), 3u);
}

TEST_F(CommittedEntries, AreMissingOnceTheirSegmentIsDropped) {
  AppendCommitted(100);
  ASSERT_TRUE(storage_.log->DropBelow(Index(60)).ok());
  EXPECT_TRUE(Read(1)->empty());
  EXPECT_FALSE(Read(60)->empty());
}

TEST_F(CommittedEntries, InALostSegmentAreAnErrorThatDroppingTheLogRepairs) {
  AppendCommitted(100);
  ASSERT_TRUE(files_.Remove("data/n1/" + SegmentName(2)).ok());
  EXPECT_TRUE(absl::IsNotFound(Read(35).status()));
  EXPECT_TRUE(storage_.log->DropBelow(Index(90)).ok());
}

TEST_F(CommittedEntries, EndBeforeDamageWhichTheNextReadReports) {
  AppendCommitted(100);
  const std::string path = "data/n1/" + SegmentName(1);
  ASSERT_TRUE(
      (*files_.Open(path, FileSystem::OpenMode::kReadWrite))->WriteAt(8'000, "damage").ok());
  const size_t intact = Read(1)->size();
  EXPECT_GT(intact, 5u);
  const absl::Status damage = Read(intact + 1).status();
  EXPECT_TRUE(absl::IsDataLoss(damage));
  EXPECT_NE(damage.message().find(path), std::string::npos) << damage;
}

}  // namespace
}  // namespace tidemark::storage
