// Snapshots that are taken, received and read while the disk is slow, full or broken.
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/disk_workers/testing/workers_fixture.h"
#include "node/disk_workers/workers.h"

namespace tidemark::disk_workers {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

TEST_F(WorkersTest, ASnapshotIsTakenSliceBySlice) {
  StartWorkers(RunMode::kInline);
  Collect();
  Submit(OutputWithSlice(5, true, false));
  EXPECT_TRUE(workers_->has_inline_results());
  EXPECT_THAT(Collect(), ElementsAre("slice taken"));
  Submit(OutputWithSlice(5, false, true));
  EXPECT_THAT(Collect(), ElementsAre("slice taken", "snapshot taken"));
  EXPECT_THAT(snapshots_.calls, ElementsAre("begin", "add", "add", "finish"));
  EXPECT_GT(snapshots_.current_snapshot.file_bytes, 0u);
}

TEST_F(WorkersTest, SlicesWaitWhileTheDiskIsBehind) {
  StartWorkers(RunMode::kOwnThread);
  Collect();
  snapshots_.gate.Close();
  Submit(OutputWithSlice(5, true, false));
  EXPECT_THAT(Collect(), testing::Contains("slice taken"));
  snapshots_.gate.AwaitBlockedThread();  // it is not in the queue any more
  for (size_t i = 1; i < SnapshotWorker::kMaxQueuedSlices; ++i) {
    Submit(OutputWithSlice(5, false, false));
    EXPECT_THAT(Collect(), ElementsAre("slice taken"));
  }
  Submit(OutputWithSlice(5, false, false));
  ASSERT_THAT(Collect(), IsEmpty());
  snapshots_.gate.Open();
  CollectUntil("slice taken");
}

TEST_F(WorkersTest, AFullDiskEndsASnapshotAndTheNextOneBeginsAnew) {
  StartWorkers(RunMode::kInline);
  Collect();
  snapshots_.failures_by_call_number[2] = kDiskFullError;
  Submit(OutputWithSlice(5, true, false));
  Submit(OutputWithSlice(5, false, false));
  EXPECT_THAT(Collect(), ElementsAre("slice taken", "slice taken"));
  Submit(OutputWithSlice(5, false, true));
  EXPECT_THAT(Collect(), ElementsAre("slice taken", "no room for the snapshot"));
  Submit(OutputWithSlice(6, true, true));
  EXPECT_THAT(Collect(), ElementsAre("slice taken", "snapshot taken"));
  EXPECT_THAT(snapshots_.calls, ElementsAre("begin", "add", "begin", "add", "finish"));
  EXPECT_TRUE(workers_->status().ok());
}

TEST_F(WorkersTest, AnAbandonedSnapshotIsNotAnswered) {
  StartWorkers(RunMode::kInline);
  Collect();
  server::Output out;
  out.snapshot_slice = server::SnapshotSlice{.is_abandoned = true};
  Submit(std::move(out));
  EXPECT_THAT(Collect(), IsEmpty());
  EXPECT_THAT(snapshots_.calls, ElementsAre("abandon"));
}

TEST_F(WorkersTest, ABrokenDiskUnderASnapshotStopsTheNode) {
  for (const RunMode runs : {RunMode::kInline, RunMode::kOwnThread}) {
    snapshots_.calls.clear();
    snapshots_.failures_by_call_number[1] = kDiskIoError;
    StartWorkers(runs);
    Submit(OutputWithSlice(5, true, true));
    if (runs == RunMode::kOwnThread) AwaitFailure();
    ASSERT_EQ(workers_->status(), kDiskIoError);
    Submit(OutputWithSlice(6, true, true));
    workers_.reset();
    EXPECT_THAT(snapshots_.calls, ElementsAre("begin"));
  }
}

TEST_F(WorkersTest, TheLastPieceInstalls) {
  StartWorkers(RunMode::kInline);
  Collect();
  const raft::Snapshot snapshot = SnapshotAt(5, 30);
  Submit(OutputWithChunk(snapshot, 0, 20));
  EXPECT_THAT(Collect(), ElementsAre("written to 20"));
  Submit(OutputWithChunk(snapshot, 20, 10));
  EXPECT_THAT(Collect(), ElementsAre("written to 30", "installed"));
}

// Each chunk must be answered, because the node starts again only when all chunks that it submitted
// have been answered.
TEST_F(WorkersTest, PiecesBehindOneThatHadNoRoomAreRefusedToo) {
  StartWorkers(RunMode::kInline);
  Collect();
  snapshots_.failures_by_call_number[1] = kDiskFullError;
  const raft::Snapshot snapshot = SnapshotAt(5, 30);
  Submit(OutputWithChunk(snapshot, 0, 10));
  EXPECT_THAT(Collect(), ElementsAre("no room for the piece"));
  Submit(OutputWithChunk(snapshot, 10, 20));
  EXPECT_THAT(Collect(), ElementsAre("no room for the piece"));
  Submit(OutputWithChunk(snapshot, 0, 10));
  EXPECT_THAT(Collect(), ElementsAre("written to 10"));
  EXPECT_THAT(snapshots_.calls, ElementsAre("receive", "receive"));
}

TEST_F(WorkersTest, ADamagedSnapshotIsNotInstalled) {
  StartWorkers(RunMode::kInline);
  Collect();
  snapshots_.failures_by_call_number[2] = absl::DataLossError("it is cut");
  Submit(OutputWithChunk(SnapshotAt(5, 10), 0, 10));
  EXPECT_THAT(Collect(), ElementsAre("written to 10", "not installed: it is cut"));
  EXPECT_TRUE(workers_->status().ok());
}

TEST_F(WorkersTest, TheDiskIsToldWhichSnapshotsAreKept) {
  StartWorkers(RunMode::kInline);
  server::Output out;
  out.retained_snapshots.emplace({SnapshotAt(5)});
  Submit(std::move(out));
  EXPECT_THAT(snapshots_.calls, ElementsAre("keep"));
}

TEST_F(WorkersTest, SnapshotsAreRead) {
  StartWorkers(RunMode::kInline);
  Collect();
  server::Output out;
  out.snapshot_reads.push_back({SnapshotAt(5, 30), 10, 8});
  Submit(out);
  EXPECT_THAT(Collect(), ElementsAre("read 8"));
  snapshots_.failures_by_call_number[0] = absl::NotFoundError("gone");
  Submit(out);
  EXPECT_THAT(Collect(), ElementsAre("read 0"));
}

// What has begun is finished, and what waits is dropped.
TEST_F(WorkersTest, EndsWhileWorkIsWaiting) {
  StartWorkers(RunMode::kOwnThread);
  snapshots_.gate.Close();
  log_.gate.Close();
  Submit(OutputWithSlice(5, true, false));
  Submit(OutputWithRecords(1, 1));
  snapshots_.gate.AwaitBlockedThread();
  log_.gate.AwaitBlockedThread();
  Submit(OutputWithSlice(5, false, true));
  Submit(OutputWithRecords(2, 2));
  workers_->Stop();
  snapshots_.gate.Open();
  log_.gate.Open();
  workers_.reset();
  EXPECT_THAT(snapshots_.calls, ElementsAre("begin", "add"));
  EXPECT_THAT(log_.records_per_sync, ElementsAre(1));
}

TEST_F(WorkersTest, AnIncompleteSnapshotIsDroppedWhenTheLogOvertakesIt) {
  StartWorkers(RunMode::kInline);
  Submit(OutputWithChunk(SnapshotAt(5, 30), 0, 10));
  for (const uint64_t committed : {4, 5, 6}) {
    server::Output out;
    out.durable_commit_index = Index(committed);
    Submit(std::move(out));
    EXPECT_EQ(snapshots_.calls.size(), committed < 5 ? 1u : 2u);
  }
  EXPECT_EQ(snapshots_.calls.back(), "abandon received");
}

TEST(TransferWatchTest, GivesUpWhenEntriesComeInPlaceOfPieces) {
  server::Output entry;
  entry.records.emplace_back(raft::EntryRef());
  for (const size_t received : {10, 30}) {
    TransferWatch watch;
    EXPECT_FALSE(watch.DetectAbandonment(Time(), OutputWithChunk(SnapshotAt(5, 30), 0, received)));
    EXPECT_EQ(watch.DetectAbandonment(Time(), entry), received < 30);
  }
}

TEST(TransferWatchTest, WaitsForASlowLeaderButNotForALostOne) {
  const auto at = [](int seconds) { return Time() + Duration::Millis(1'000) * seconds; };
  server::Output term;
  term.records.emplace_back(raft::HardState());
  TransferWatch watch;
  EXPECT_FALSE(watch.DetectAbandonment(at(0), OutputWithChunk(SnapshotAt(5, 30), 0, 10)));
  EXPECT_FALSE(watch.DetectAbandonment(at(100), term));
  EXPECT_FALSE(watch.DetectAbandonment(at(105), OutputWithChunk(SnapshotAt(5, 30), 10, 10)));
  EXPECT_FALSE(watch.DetectAbandonment(at(200), term));
  EXPECT_TRUE(watch.DetectAbandonment(at(210), {}));
}

}  // namespace
}  // namespace tidemark::disk_workers
