// The log: what is on disk, what room there is, and what is lost with the lock.
#include <chrono>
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

TEST_F(WorkersTest, InTheCallAllIsDoneWhenSubmitReturns) {
  StartWorkers(RunMode::kInline);
  EXPECT_THAT(Collect(), ElementsAre("room 1000 behind 0"));
  Submit(OutputWithRecords(1, 3));
  EXPECT_TRUE(workers_->has_inline_results());
  EXPECT_TRUE(workers_->has_unsynced_records());
  EXPECT_FALSE(workers_->is_persisted(1));
  EXPECT_THAT(Collect(), ElementsAre("persisted 1", "room 1000 behind 1"));
  EXPECT_FALSE(workers_->has_inline_results());
  EXPECT_FALSE(workers_->has_unsynced_records());
  EXPECT_TRUE(workers_->is_persisted(1));
  EXPECT_THAT(log_.records_per_sync, ElementsAre(3));
}

TEST_F(WorkersTest, InTheCallRoomIsMadeUntilThereIsEnough) {
  StartWorkers(RunMode::kInline, /*target_free_bytes=*/1'000);
  Collect();
  log_.free_bytes = 700;
  log_.preallocation_steps_left = 9;
  Submit(OutputWithRecords(1, 1));
  EXPECT_THAT(Collect(), ElementsAre("persisted 1", "room 1000 behind 1"));
}

TEST_F(WorkersTest, WhatNeedsNoDiskIsNotWaitedFor) {
  StartWorkers(RunMode::kInline);
  Collect();
  Submit(OutputWithRecords(0, 0));
  EXPECT_FALSE(workers_->has_results());
  EXPECT_TRUE(workers_->is_persisted(0));
}

TEST_F(WorkersTest, RecordsThatComeDuringASyncShareTheNext) {
  StartWorkers(RunMode::kOwnThread);
  log_.gate.Close();
  Submit(OutputWithRecords(1, 1));
  log_.gate.AwaitBlockedThread();
  Submit(OutputWithRecords(2, 2));
  Submit(OutputWithRecords(3, 4));
  EXPECT_TRUE(workers_->has_unsynced_records());
  EXPECT_FALSE(workers_->has_inline_results());
  log_.gate.LetOneThrough();
  Collect();
  EXPECT_TRUE(workers_->has_unsynced_records());
  log_.gate.Open();
  AwaitPersisted(3);
  workers_.reset();
  EXPECT_THAT(log_.records_per_sync, ElementsAre(1, 6));
}

TEST_F(WorkersTest, RecordsThatComeDuringASyncAreNotPersistedByIt) {
  StartWorkers(RunMode::kOwnThread);
  Collect();
  log_.gate.Close();
  Submit(OutputWithRecords(1, 1));
  log_.gate.AwaitBlockedThread();
  Submit(OutputWithRecords(2, 1));
  log_.gate.LetOneThrough();
  EXPECT_THAT(Collect(), ElementsAre("persisted 1", "room 1000 behind 1"));
  EXPECT_FALSE(workers_->is_persisted(2));
  log_.gate.Open();
  AwaitPersisted(2);
}

TEST_F(WorkersTest, WorkWakesTheThreads) {
  StartWorkers(RunMode::kOwnThread);
  const raft::Snapshot snapshot = SnapshotAt(5, 1'000);
  for (uint64_t i = 1; i <= 100; ++i) {
    Submit(OutputWithRecords(i, 1));
    ASSERT_NO_FATAL_FAILURE(AwaitPersisted(i));
    Submit(OutputWithChunk(snapshot, i - 1, 1));
    const std::string written = "written to " + std::to_string(i);
    ASSERT_NO_FATAL_FAILURE(CollectUntil([&](const std::vector<std::string>& words) {
      return std::ranges::contains(words, written);
    }));
  }
}

TEST_F(WorkersTest, NothingIsPersistedBeforeItsSync) {
  StartWorkers(RunMode::kOwnThread);
  Collect();
  log_.gate.Close();
  Submit(OutputWithRecords(1, 1));
  log_.gate.AwaitBlockedThread();
  EXPECT_THAT(Collect(), Not(testing::Contains(testing::HasSubstr("persisted"))));
  EXPECT_FALSE(workers_->is_persisted(1));
  log_.gate.Open();
  AwaitPersisted(1);
}

TEST_F(WorkersTest, RoomIsNotToldBeforeItsRecordsAreOnDisk) {
  StartWorkers(RunMode::kOwnThread);
  EXPECT_THAT(Collect(), ElementsAre("room 1000 behind 0"));
  log_.gate.Close();
  Submit(OutputWithRecords(1, 1));
  log_.gate.AwaitBlockedThread();
  ASSERT_THAT(Collect(), IsEmpty());
  log_.gate.Open();
  CollectUntil("room 1000 behind 1");
}

TEST_F(WorkersTest, RoomIsMadeWithoutBeingAsked) {
  log_.preallocation_steps_left = 3;
  StartWorkers(RunMode::kOwnThread);
  CollectUntil("room 1300 behind 0");
}

// A slow machine only makes the pauses longer.
TEST_F(WorkersTest, TheDiskGetsPausesBetweenPartsWhileThereIsEnoughRoom) {
  log_.preallocation_steps_left = 11;
  const auto began = std::chrono::steady_clock::now();
  StartWorkers(RunMode::kOwnThread);
  CollectUntil("room 2100 behind 0");
  EXPECT_GE(std::chrono::steady_clock::now() - began, std::chrono::milliseconds(200));
}

// With pauses, these parts would take longer than CollectUntil waits.
TEST_F(WorkersTest, MissingRoomIsMadeWithoutPauses) {
  StartWorkers(RunMode::kOwnThread, /*target_free_bytes=*/201'000);
  log_.gate.Close();
  Submit(OutputWithRecords(1, 1));
  log_.gate.AwaitBlockedThread();
  log_.preallocation_steps_left = 2'000;
  log_.gate.Open();
  CollectUntil("room 201000 behind 1");
}

TEST_F(WorkersTest, APreparationThatIsBehindGetsNoPauses) {
  log_.is_preallocated_ahead = false;
  log_.preallocation_steps_left = 2'000;
  StartWorkers(RunMode::kOwnThread);
  CollectUntil("room 201000 behind 0");
}

// Only then are writes refused at once, and the operator is told.
TEST_F(WorkersTest, AFullDiskIsToldAndSoIsItsEnd) {
  log_.disk_full = true;
  StartWorkers(RunMode::kInline);
  EXPECT_THAT(Collect(), ElementsAre("room 1000 behind 0 on a full disk"));
  log_.disk_full = false;
  Submit(OutputWithRecords(1, 1));
  EXPECT_THAT(Collect(), ElementsAre("persisted 1", "room 1000 behind 1"));
}

TEST_F(WorkersTest, UnlimitedRoomIsNotSpokenOf) {
  log_.free_bytes = storage::kUnlimitedSpace;
  StartWorkers(RunMode::kInline);
  Submit(OutputWithRecords(1, 1));
  EXPECT_THAT(Collect(), ElementsAre("persisted 1"));
}

TEST_F(WorkersTest, EntriesThatAreNotNeededAreDroppedOnce) {
  for (const RunMode runs : {RunMode::kInline, RunMode::kOwnThread}) {
    StartWorkers(runs);
    uint64_t sequence = 0;
    for (const uint64_t first : {0, 7, 7, 9, 9}) {
      server::Output out = OutputWithRecords(++sequence, 1);
      out.first_needed_index = Index(first);
      Submit(std::move(out));
      AwaitPersisted(sequence);
    }
    workers_.reset();
    EXPECT_THAT(std::exchange(log_.dropped_below, {}), ElementsAre(7, 9));
  }
}

TEST_F(WorkersTest, AFailedSyncIsFinal) {
  for (const RunMode runs : {RunMode::kInline, RunMode::kOwnThread}) {
    log_.sync_status = kDiskIoError;
    StartWorkers(runs);
    server::Output out = OutputWithRecords(1, 1);
    out.first_needed_index = Index(5);
    out.durable_commit_index = Index(7);
    Submit(std::move(out));
    AwaitFailure();
    EXPECT_EQ(workers_->status(), kDiskIoError);
    log_.sync_status = absl::OkStatus();
    Submit(OutputWithRecords(2, 1));
    EXPECT_THAT(Collect(), Not(testing::Contains(testing::HasSubstr("persisted"))));
    EXPECT_FALSE(workers_->is_persisted(1));
    workers_.reset();
    EXPECT_THAT(std::exchange(log_.records_per_sync, {}), ElementsAre(1));
    EXPECT_THAT(log_.commit_hints, IsEmpty());
    EXPECT_THAT(log_.dropped_below, IsEmpty());
  }
}

server::Output Committed(uint64_t index, uint64_t sequence = 0, size_t records = 0) {
  server::Output out = OutputWithRecords(sequence, records);
  out.durable_commit_index = Index(index);
  return out;
}

TEST_F(WorkersTest, WhatIsCommittedIsNotedWithTheRecords) {
  for (const RunMode runs : {RunMode::kInline, RunMode::kOwnThread}) {
    StartWorkers(runs);
    Submit(Committed(7, 1, 1));
    CollectUntil("room 1000 behind 1");
    workers_.reset();
    EXPECT_EQ(log_.commit_index, Index(7));
    log_.commit_index = {};
  }
}

TEST_F(WorkersTest, WhatStaysCommittedIsWrittenByItself) {
  StartWorkers(RunMode::kOwnThread);
  Submit(Committed(7));
  Submit(Committed(8));
  log_.AwaitHint(8);
  Submit(Committed(9));
  log_.AwaitHint(9);
}

// A thread that did not wait would use a whole core. The hint is written after 100 ms, and from
// then on the lock is looked at every 500 ms.
TEST_F(WorkersTest, AThreadThatHasNothingToDoWaits) {
  StartWorkersWithLock(RunMode::kOwnThread);
  const auto begin = std::chrono::steady_clock::now();
  Submit(Committed(7));
  log_.AwaitHint(7);
  log_.AwaitPreallocateCall();
  log_.AwaitPreallocateCall();
  EXPECT_GE(std::chrono::steady_clock::now() - begin, std::chrono::milliseconds(1'100));
}

TEST_F(WorkersTest, WhatIsCommittedIsWrittenAtTheEnd) {
  for (const RunMode runs : {RunMode::kInline, RunMode::kOwnThread}) {
    log_.commit_hints.clear();
    StartWorkers(runs);
    Submit(Committed(runs == RunMode::kInline ? 7 : 8));
    workers_.reset();
    EXPECT_THAT(log_.commit_hints, ElementsAre(runs == RunMode::kInline ? 7 : 8));
  }
}

// The hint could cover entries that are dropped.
TEST_F(WorkersTest, WhatIsCommittedIsNotNotedBeforeItsRecords) {
  StartWorkers(RunMode::kOwnThread);
  log_.gate.Close();
  Submit(OutputWithRecords(1, 1));
  log_.gate.AwaitBlockedThread();
  Submit(Committed(9, 2, 1));
  log_.sync_status = kDiskIoError;
  log_.gate.Open();
  AwaitFailure();
  workers_.reset();
  EXPECT_EQ(log_.commit_index, Index());
  EXPECT_THAT(log_.commit_hints, IsEmpty());
}

// The hint would cover entries that are dropped.
TEST_F(WorkersTest, WhatIsCommittedIsNotNotedIfItsRecordsAreDropped) {
  Inbox inbox;
  {
    LogWorker worker(&log_, &lock_, 0, &inbox, RunMode::kOwnThread);
    log_.gate.Close();
    worker.Write(OutputWithRecords(1, 1).records, 1, Index());
    log_.gate.AwaitBlockedThread();
    worker.Write(OutputWithRecords(2, 1).records, 2, Index(9));
    worker.Stop();
    log_.gate.Open();
  }
  EXPECT_THAT(log_.records_per_sync, ElementsAre(1));
  EXPECT_EQ(log_.commit_index, Index());
  EXPECT_THAT(log_.commit_hints, IsEmpty());
}

TEST_F(WorkersTest, ALostLockIsAFailureOfTheLog) {
  for (const RunMode runs : {RunMode::kInline, RunMode::kOwnThread}) {
    lock_.is_lost = false;
    log_.records_per_sync.clear();
    StartWorkersWithLock(runs);
    lock_.is_lost = true;
    Submit(OutputWithRecords(1, 1));
    AwaitFailure();
    EXPECT_TRUE(absl::IsFailedPrecondition(workers_->status())) << workers_->status();
    EXPECT_FALSE(workers_->is_persisted(1));
    workers_.reset();
    EXPECT_THAT(log_.records_per_sync, IsEmpty());
  }
}

// If its directory was taken away, the log may fail as well, but that only follows from it.
TEST_F(WorkersTest, ALockThatIsLostUnderASyncIsNoticedBeforeItIsAnswered) {
  for (const absl::Status& sync : {absl::OkStatus(), kDiskIoError}) {
    lock_.is_lost = false;
    log_.sync_status = sync;
    StartWorkersWithLock(RunMode::kOwnThread);
    Collect();
    log_.gate.Close();
    Submit(OutputWithRecords(1, 1));
    log_.gate.AwaitBlockedThread();
    lock_.is_lost = true;
    log_.gate.Open();
    AwaitFailure();
    EXPECT_TRUE(absl::IsFailedPrecondition(workers_->status())) << workers_->status();
    EXPECT_FALSE(workers_->is_persisted(1));
    workers_.reset();
  }
}

TEST_F(WorkersTest, ALostLockIsNoticedWhereNothingIsWritten) {
  StartWorkersWithLock(RunMode::kOwnThread);
  lock_.is_lost = true;
  AwaitFailure();
  EXPECT_TRUE(absl::IsFailedPrecondition(workers_->status())) << workers_->status();
}

}  // namespace
}  // namespace tidemark::disk_workers
