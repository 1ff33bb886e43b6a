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
  Make(Runs::kInCall);
  Collect();
  Submit(WithSlice(5, true, false));
  EXPECT_TRUE(workers_->settling());
  EXPECT_THAT(Collect(), ElementsAre("slice taken"));
  Submit(WithSlice(5, false, true));
  EXPECT_THAT(Collect(), ElementsAre("slice taken", "snapshot taken"));
  EXPECT_THAT(snapshots_.calls, ElementsAre("begin", "add", "add", "finish"));
  EXPECT_GT(snapshots_.begun.bytes, 0u);
}

TEST_F(WorkersTest, SlicesWaitWhileTheDiskIsBehind) {
  Make(Runs::kInThread);
  Collect();
  snapshots_.gate.Close();
  Submit(WithSlice(5, true, false));
  EXPECT_THAT(Collect(), testing::Contains("slice taken"));
  snapshots_.gate.AwaitSomebody();  // it is not in the queue any more
  for (size_t i = 1; i < SnapshotWorker::kMaxSlices; ++i) {
    Submit(WithSlice(5, false, false));
    EXPECT_THAT(Collect(), ElementsAre("slice taken"));
  }
  Submit(WithSlice(5, false, false));
  ASSERT_THAT(Collect(), IsEmpty());
  snapshots_.gate.Open();
  CollectUntil("slice taken");
}

TEST_F(WorkersTest, AFullDiskEndsASnapshotAndTheNextOneBeginsAnew) {
  Make(Runs::kInCall);
  Collect();
  snapshots_.failures[2] = kFull;
  Submit(WithSlice(5, true, false));
  Submit(WithSlice(5, false, false));
  EXPECT_THAT(Collect(), ElementsAre("slice taken", "slice taken"));
  Submit(WithSlice(5, false, true));
  EXPECT_THAT(Collect(), ElementsAre("slice taken", "no room for the snapshot"));
  Submit(WithSlice(6, true, true));
  EXPECT_THAT(Collect(), ElementsAre("slice taken", "snapshot taken"));
  EXPECT_THAT(snapshots_.calls, ElementsAre("begin", "add", "begin", "add", "finish"));
  EXPECT_TRUE(workers_->status().ok());
}

TEST_F(WorkersTest, AnAbandonedSnapshotIsNotAnswered) {
  Make(Runs::kInCall);
  Collect();
  server::Output out;
  out.slice = server::StateSlice{.abandoned = true};
  Submit(std::move(out));
  EXPECT_THAT(Collect(), IsEmpty());
  EXPECT_THAT(snapshots_.calls, ElementsAre("abandon"));
}

TEST_F(WorkersTest, ABrokenDiskUnderASnapshotStopsTheNode) {
  for (const Runs runs : {Runs::kInCall, Runs::kInThread}) {
    snapshots_.calls.clear();
    snapshots_.failures[1] = kBroken;
    Make(runs);
    Submit(WithSlice(5, true, true));
    if (runs == Runs::kInThread) AwaitFailure();
    ASSERT_EQ(workers_->status(), kBroken);
    Submit(WithSlice(6, true, true));
    workers_.reset();
    EXPECT_THAT(snapshots_.calls, ElementsAre("begin"));
  }
}

TEST_F(WorkersTest, TheLastPieceInstalls) {
  Make(Runs::kInCall);
  Collect();
  const raft::Snapshot snapshot = At(5, 30);
  Submit(WithChunk(snapshot, 0, 20));
  EXPECT_THAT(Collect(), ElementsAre("written to 20"));
  Submit(WithChunk(snapshot, 20, 10));
  EXPECT_THAT(Collect(), ElementsAre("written to 30", "installed"));
}

// Each chunk must be answered, because the node starts again only when all chunks that it submitted
// have been answered.
TEST_F(WorkersTest, PiecesBehindOneThatHadNoRoomAreRefusedToo) {
  Make(Runs::kInCall);
  Collect();
  snapshots_.failures[1] = kFull;
  const raft::Snapshot snapshot = At(5, 30);
  Submit(WithChunk(snapshot, 0, 10));
  EXPECT_THAT(Collect(), ElementsAre("no room for the piece"));
  Submit(WithChunk(snapshot, 10, 20));
  EXPECT_THAT(Collect(), ElementsAre("no room for the piece"));
  Submit(WithChunk(snapshot, 0, 10));
  EXPECT_THAT(Collect(), ElementsAre("written to 10"));
  EXPECT_THAT(snapshots_.calls, ElementsAre("receive", "receive"));
}

TEST_F(WorkersTest, ADamagedSnapshotIsNotInstalled) {
  Make(Runs::kInCall);
  Collect();
  snapshots_.failures[2] = absl::DataLossError("it is cut");
  Submit(WithChunk(At(5, 10), 0, 10));
  EXPECT_THAT(Collect(), ElementsAre("written to 10", "not installed: it is cut"));
  EXPECT_TRUE(workers_->status().ok());
}

TEST_F(WorkersTest, TheDiskIsToldWhichSnapshotsAreKept) {
  Make(Runs::kInCall);
  server::Output out;
  out.kept_snapshots.emplace({At(5)});
  Submit(std::move(out));
  EXPECT_THAT(snapshots_.calls, ElementsAre("keep"));
}

TEST_F(WorkersTest, SnapshotsAreRead) {
  Make(Runs::kInCall);
  Collect();
  server::Output out;
  out.snapshot_reads.push_back({At(5, 30), 10, 8});
  Submit(out);
  EXPECT_THAT(Collect(), ElementsAre("read 8"));
  snapshots_.failures[0] = absl::NotFoundError("gone");
  Submit(out);
  EXPECT_THAT(Collect(), ElementsAre("read 0"));
}

// What has begun is finished, and what waits is dropped.
TEST_F(WorkersTest, EndsWhileWorkIsWaiting) {
  Make(Runs::kInThread);
  snapshots_.gate.Close();
  log_.gate.Close();
  Submit(WithSlice(5, true, false));
  Submit(WithRecords(1, 1));
  snapshots_.gate.AwaitSomebody();
  log_.gate.AwaitSomebody();
  Submit(WithSlice(5, false, true));
  Submit(WithRecords(2, 2));
  workers_->Stop();
  snapshots_.gate.Open();
  log_.gate.Open();
  workers_.reset();
  EXPECT_THAT(snapshots_.calls, ElementsAre("begin", "add"));
  EXPECT_THAT(log_.batches, ElementsAre(1));
}

TEST_F(WorkersTest, AnIncompleteSnapshotIsDroppedWhenTheLogOvertakesIt) {
  Make(Runs::kInCall);
  Submit(WithChunk(At(5, 30), 0, 10));
  for (const uint64_t committed : {4, 5, 6}) {
    server::Output out;
    out.committed = Index(committed);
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
    EXPECT_FALSE(watch.IsAbandoned(Time(), WithChunk(At(5, 30), 0, received)));
    EXPECT_EQ(watch.IsAbandoned(Time(), entry), received < 30);
  }
}

TEST(TransferWatchTest, WaitsForASlowLeaderButNotForALostOne) {
  const auto at = [](int seconds) { return Time() + Duration::Millis(1'000) * seconds; };
  server::Output term;
  term.records.emplace_back(raft::HardState());
  TransferWatch watch;
  EXPECT_FALSE(watch.IsAbandoned(at(0), WithChunk(At(5, 30), 0, 10)));
  EXPECT_FALSE(watch.IsAbandoned(at(100), term));
  EXPECT_FALSE(watch.IsAbandoned(at(105), WithChunk(At(5, 30), 10, 10)));
  EXPECT_FALSE(watch.IsAbandoned(at(200), term));
  EXPECT_TRUE(watch.IsAbandoned(at(210), {}));
}

}  // namespace
}  // namespace tidemark::disk_workers
