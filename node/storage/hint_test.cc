// Tests the log's hints of how far it is committed.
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
#include "node/storage/testing/storage_testing.h"
#include "node/storage/wal/read_log.h"

namespace tidemark::storage {
namespace {

class Hints : public testing::Test {
 protected:
  Hints() { Open(); }

  void Open() {
    storage_ = {};
    absl::StatusOr<NodeStorage> opened = node_.Open();
    ASSERT_TRUE(opened.ok()) << opened.status();
    storage_ = *std::move(opened);
  }
  void Store(const std::vector<server::Record>& records, uint64_t committed) {
    storage_.log->Append(records);
    storage_.log->RecordCommitIndex(Index(committed));
    ASSERT_EQ(storage_.log->Sync(), absl::OkStatus());
  }
  void WriteHint(uint64_t committed) {
    storage_.log->RecordCommitIndex(Index(committed));
    ASSERT_EQ(storage_.log->WriteCommitHint(), absl::OkStatus());
  }
  uint64_t Committed() const { return storage_.recovered.commit_index.value(); }

  SimulatedNode node_;
  NodeStorage storage_;
};

TEST_F(Hints, GoWithRecordsThatAreWrittenAnyway) {
  Store({EntryRecord(1, 1), EntryRecord(2, 1)}, 0);
  Store({EntryRecord(3, 1)}, 2);
  Open();
  EXPECT_EQ(Committed(), 2u);
  Store({}, 3);
  Open();
  EXPECT_EQ(Committed(), 2u) << "a hint is no reason to write";
}

TEST_F(Hints, ThatAreWrittenByThemselvesOutliveTheProcess) {
  Store({EntryRecord(1, 1), EntryRecord(2, 1)}, 0);
  const uint64_t syncs = node_.files.sync_count();
  WriteHint(2);
  EXPECT_EQ(node_.files.sync_count(), syncs);
  Open();
  EXPECT_EQ(Committed(), 2u);
  EXPECT_TRUE(storage_.notices.empty());
}

// The process was killed before it had synced a hint. The node relies on it from its next start on,
// so it must not lose it if the power fails then.
TEST_F(Hints, ThatWereFoundAtAStartOutliveTheMachine) {
  Store({EntryRecord(1, 1), EntryRecord(2, 1)}, 0);
  WriteHint(2);
  Open();
  ASSERT_EQ(Committed(), 2u);
  Random random(1);
  for (int crash = 0; crash < 20; ++crash) {
    SimulatedNode crashed;
    crashed.files = node_.files;
    crashed.files.Crash(&random);
    const absl::StatusOr<NodeStorage> opened = crashed.Open();
    ASSERT_TRUE(opened.ok()) << opened.status();
    ASSERT_EQ(opened->recovered.commit_index, Index(2));
  }
}

// After a crash any part of the unsynced data may be on disk.
TEST_F(Hints, ThatAreWrittenByThemselvesMayBeTorn) {
  Store({EntryRecord(1, 1), EntryRecord(2, 1)}, 0);
  node_.files.StartTrace();
  WriteHint(1);
  Store({EntryRecord(3, 1, std::string(700, '7'))}, 1);
  WriteHint(2);
  WriteHint(3);
  const size_t acknowledged = node_.files.trace_size();
  Store({EntryRecord(4, 1, std::string(900, '7')), EntryRecord(5, 1, std::string(900, '8'))}, 3);
  Random random(1);
  std::vector<uint64_t> seen(6);
  node_.files.EnumerateCrashes(&random, [&](size_t point, SimulatedFileSystem* after) {
    SimulatedNode crashed;
    crashed.files = *after;
    absl::StatusOr<NodeStorage> opened = crashed.Open();
    ASSERT_TRUE(opened.ok()) << point << ": " << opened.status();
    const uint64_t committed = opened->recovered.commit_index.value();
    ASSERT_LE(committed, opened->recovered.log.size());
    ASSERT_LE(committed, 3u);
    if (point >= acknowledged) {
      ASSERT_GE(opened->recovered.log.size(), 3u);
    }
    ++seen[committed];
  });
  for (const uint64_t committed : {0, 1, 2, 3}) EXPECT_GT(seen[committed], 0u) << committed;
}

TEST_F(Hints, AreRestatedWhereASegmentBegins) {
  uint64_t last = 0;
  while (node_.Segments().size() < 3) {
    ++last;
    Store({EntryRecord(last, 1, std::string(900, '7'))}, last < 5 ? last - 1 : 4);
  }
  ASSERT_EQ(TakeSnapshot(storage_.snapshots.get(), {Term(1), Index(2)}), absl::OkStatus());
  ASSERT_EQ(TakeSnapshot(storage_.snapshots.get(), {Term(1), Index(3)}), absl::OkStatus());
  Open();
  EXPECT_EQ(Committed(), 4u);
  for (const uint64_t number : {1, 2}) {
    ASSERT_EQ(node_.files.Remove(SimulatedNode::SegmentPath(number)), absl::OkStatus());
  }
  const absl::StatusOr<RecoveredLog> found =
      ReadLog(&node_.files, "data/n1", SimulatedNode::kIncarnation,
              raft::Snapshot{{Term(1), Index(last)}, {}, 0, 0});
  ASSERT_TRUE(found.ok()) << found.status();
  EXPECT_EQ(found->recorded_commit_index, Index(4));
}

// If the last record of a segment is a hint, the segment's records end after it.
TEST_F(Hints, AreOnDiskBeforeTheNextSegmentIs) {
  uint64_t last = 0;
  while (node_.Segments().size() < 3) {
    ++last;
    Store({EntryRecord(last, 1, std::string(900, '7'))}, 0);
    WriteHint(last);
  }
  Open();
  EXPECT_EQ(Committed(), last);
}

// The last batch has turned into zeros. Without a hint after it that looks like a torn batch.
TEST_F(Hints, BehindTheLastBatchProveThatItIsLost) {
  Store({EntryRecord(1, 1)}, 0);
  const absl::StatusOr<RecoveredLog> before =
      ReadLog(&node_.files, "data/n1", SimulatedNode::kIncarnation, std::nullopt);
  Store({EntryRecord(2, 1, std::string(1500, '7'))}, 0);
  WriteHint(2);
  storage_ = {};
  const std::string path = SimulatedNode::SegmentPath(1);
  std::string bytes = node_.files.ReadContents(path);
  for (uint64_t at = (before->records_end / 512 + 1) * 512, i = 0; i < 512; ++i) {
    bytes[at + i] = '\0';
  }
  node_.files.SetContents(path, bytes);
  const absl::Status refused = node_.Open().status();
  EXPECT_TRUE(absl::IsDataLoss(refused)) << refused;
}

TEST_F(Hints, BeyondTheLogsEndAreDamage) {
  Store({EntryRecord(1, 1), server::CommitHint{Index(2)}}, 0);
  storage_ = {};
  const absl::Status refused = node_.Open().status();
  EXPECT_TRUE(absl::IsDataLoss(refused)) << refused;
  EXPECT_NE(std::string(refused.message()).find("its end is lost"), std::string::npos) << refused;
}

TEST_F(Hints, AreNotFollowedByOtherEntriesInTheirPlace) {
  Store({EntryRecord(1, 1), EntryRecord(2, 1)}, 0);
  WriteHint(2);
  Store({EntryRecord(2, 2)}, 2);
  storage_ = {};
  const absl::Status refused = node_.Open().status();
  EXPECT_TRUE(absl::IsDataLoss(refused)) << refused;
  EXPECT_NE(std::string(refused.message()).find("was committed"), std::string::npos) << refused;
}

TEST_F(Hints, AreNotFollowedByALogThatBeginsBeforeThem) {
  Store({EntryRecord(1, 1), EntryRecord(2, 1), EntryRecord(3, 1)}, 0);
  const raft::LogPosition earlier{Term(1), Index(2)};
  ASSERT_EQ(TakeSnapshot(storage_.snapshots.get(), earlier), absl::OkStatus());
  Store({server::CommitHint{Index(3)}, raft::LogBase{earlier, {}}}, 0);
  storage_ = {};
  const absl::Status refused = node_.Open().status();
  EXPECT_TRUE(absl::IsDataLoss(refused)) << refused;
  EXPECT_NE(std::string(refused.message()).find("was committed"), std::string::npos) << refused;
}

TEST_F(Hints, TakeNoSegmentOfTheirOwn) {
  uint64_t last = 0;
  while (node_.Segments().size() < 2) Store({EntryRecord(++last, 1, std::string(100, '7'))}, 0);
  for (int i = 0; node_.Segments().size() < 3 && i < 2'000; ++i) {
    Store({EntryRecord(++last, 1, "7")}, 0);
    WriteHint(last);
  }
  ASSERT_EQ(node_.Segments().size(), 3u);
  Open();
  EXPECT_GE(Committed() + 1, last);
}

}  // namespace
}  // namespace tidemark::storage
