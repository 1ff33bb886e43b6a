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
  Make(Runs::kInCall);
  EXPECT_THAT(Collect(), ElementsAre("room 1000 behind 0"));
  Submit(WithRecords(1, 3));
  EXPECT_TRUE(workers_->settling());
  EXPECT_TRUE(workers_->busy());
  EXPECT_FALSE(workers_->persisted(1));
  EXPECT_THAT(Collect(), ElementsAre("persisted 1", "room 1000 behind 1"));
  EXPECT_FALSE(workers_->settling());
  EXPECT_FALSE(workers_->busy());
  EXPECT_TRUE(workers_->persisted(1));
  EXPECT_THAT(log_.batches, ElementsAre(3));
}

TEST_F(WorkersTest, InTheCallRoomIsMadeUntilThereIsEnough) {
  Make(Runs::kInCall, /*enough_space=*/1'000);
  Collect();
  log_.free = 700;
  log_.parts_to_make = 9;
  Submit(WithRecords(1, 1));
  EXPECT_THAT(Collect(), ElementsAre("persisted 1", "room 1000 behind 1"));
}

TEST_F(WorkersTest, WhatNeedsNoDiskIsNotWaitedFor) {
  Make(Runs::kInCall);
  Collect();
  Submit(WithRecords(0, 0));
  EXPECT_FALSE(workers_->ready());
  EXPECT_TRUE(workers_->persisted(0));
}

TEST_F(WorkersTest, RecordsThatComeDuringASyncShareTheNext) {
  Make(Runs::kInThread);
  log_.gate.Close();
  Submit(WithRecords(1, 1));
  log_.gate.AwaitSomebody();
  Submit(WithRecords(2, 2));
  Submit(WithRecords(3, 4));
  EXPECT_TRUE(workers_->busy());
  EXPECT_FALSE(workers_->settling());
  log_.gate.PassOnce();
  Collect();
  EXPECT_TRUE(workers_->busy());
  log_.gate.Open();
  AwaitPersisted(3);
  workers_.reset();
  EXPECT_THAT(log_.batches, ElementsAre(1, 6));
}

TEST_F(WorkersTest, RecordsThatComeDuringASyncAreNotPersistedByIt) {
  Make(Runs::kInThread);
  Collect();
  log_.gate.Close();
  Submit(WithRecords(1, 1));
  log_.gate.AwaitSomebody();
  Submit(WithRecords(2, 1));
  log_.gate.PassOnce();
  EXPECT_THAT(Collect(), ElementsAre("persisted 1", "room 1000 behind 1"));
  EXPECT_FALSE(workers_->persisted(2));
  log_.gate.Open();
  AwaitPersisted(2);
}

TEST_F(WorkersTest, WorkWakesTheThreads) {
  Make(Runs::kInThread);
  const raft::Snapshot snapshot = At(5, 1'000);
  for (uint64_t i = 1; i <= 100; ++i) {
    Submit(WithRecords(i, 1));
    ASSERT_NO_FATAL_FAILURE(AwaitPersisted(i));
    Submit(WithChunk(snapshot, i - 1, 1));
    const std::string written = "written to " + std::to_string(i);
    ASSERT_NO_FATAL_FAILURE(CollectUntil([&](const std::vector<std::string>& words) {
      return std::find(words.begin(), words.end(), written) != words.end();
    }));
  }
}

TEST_F(WorkersTest, NothingIsPersistedBeforeItsSync) {
  Make(Runs::kInThread);
  Collect();
  log_.gate.Close();
  Submit(WithRecords(1, 1));
  log_.gate.AwaitSomebody();
  EXPECT_THAT(Collect(), Not(testing::Contains(testing::HasSubstr("persisted"))));
  EXPECT_FALSE(workers_->persisted(1));
  log_.gate.Open();
  AwaitPersisted(1);
}

TEST_F(WorkersTest, RoomIsNotToldBeforeItsRecordsAreOnDisk) {
  Make(Runs::kInThread);
  EXPECT_THAT(Collect(), ElementsAre("room 1000 behind 0"));
  log_.gate.Close();
  Submit(WithRecords(1, 1));
  log_.gate.AwaitSomebody();
  ASSERT_THAT(Collect(), IsEmpty());
  log_.gate.Open();
  CollectUntil("room 1000 behind 1");
}

TEST_F(WorkersTest, RoomIsMadeWithoutBeingAsked) {
  log_.parts_to_make = 3;
  Make(Runs::kInThread);
  CollectUntil("room 1300 behind 0");
}

// A slow machine only makes the pauses longer.
TEST_F(WorkersTest, TheDiskGetsPausesBetweenPartsWhileThereIsEnoughRoom) {
  log_.parts_to_make = 11;
  const auto began = std::chrono::steady_clock::now();
  Make(Runs::kInThread);
  CollectUntil("room 2100 behind 0");
  EXPECT_GE(std::chrono::steady_clock::now() - began, std::chrono::milliseconds(200));
}

// With pauses, these parts would take longer than CollectUntil waits.
TEST_F(WorkersTest, MissingRoomIsMadeWithoutPauses) {
  Make(Runs::kInThread, /*enough_space=*/201'000);
  log_.gate.Close();
  Submit(WithRecords(1, 1));
  log_.gate.AwaitSomebody();
  log_.parts_to_make = 2'000;
  log_.gate.Open();
  CollectUntil("room 201000 behind 1");
}

TEST_F(WorkersTest, APreparationThatIsBehindGetsNoPauses) {
  log_.ahead = false;
  log_.parts_to_make = 2'000;
  Make(Runs::kInThread);
  CollectUntil("room 201000 behind 0");
}

// Only then are writes refused at once, and the operator is told.
TEST_F(WorkersTest, AFullDiskIsToldAndSoIsItsEnd) {
  log_.disk_full = true;
  Make(Runs::kInCall);
  EXPECT_THAT(Collect(), ElementsAre("room 1000 behind 0 on a full disk"));
  log_.disk_full = false;
  Submit(WithRecords(1, 1));
  EXPECT_THAT(Collect(), ElementsAre("persisted 1", "room 1000 behind 1"));
}

TEST_F(WorkersTest, UnlimitedRoomIsNotSpokenOf) {
  log_.free = storage::kUnlimitedSpace;
  Make(Runs::kInCall);
  Submit(WithRecords(1, 1));
  EXPECT_THAT(Collect(), ElementsAre("persisted 1"));
}

TEST_F(WorkersTest, EntriesThatAreNotNeededAreDroppedOnce) {
  for (const Runs runs : {Runs::kInCall, Runs::kInThread}) {
    Make(runs);
    uint64_t sequence = 0;
    for (const uint64_t first : {0, 7, 7, 9, 9}) {
      server::Output out = WithRecords(++sequence, 1);
      out.log_first = Index(first);
      Submit(std::move(out));
      AwaitPersisted(sequence);
    }
    workers_.reset();
    EXPECT_THAT(std::exchange(log_.dropped_below, {}), ElementsAre(7, 9));
  }
}

TEST_F(WorkersTest, AFailedSyncIsFinal) {
  for (const Runs runs : {Runs::kInCall, Runs::kInThread}) {
    log_.sync_status = kBroken;
    Make(runs);
    server::Output out = WithRecords(1, 1);
    out.log_first = Index(5);
    out.committed = Index(7);
    Submit(std::move(out));
    AwaitFailure();
    EXPECT_EQ(workers_->status(), kBroken);
    log_.sync_status = absl::OkStatus();
    Submit(WithRecords(2, 1));
    EXPECT_THAT(Collect(), Not(testing::Contains(testing::HasSubstr("persisted"))));
    EXPECT_FALSE(workers_->persisted(1));
    workers_.reset();
    EXPECT_THAT(std::exchange(log_.batches, {}), ElementsAre(1));
    EXPECT_THAT(log_.hints, IsEmpty());
    EXPECT_THAT(log_.dropped_below, IsEmpty());
  }
}

server::Output Committed(uint64_t index, uint64_t sequence = 0, size_t records = 0) {
  server::Output out = WithRecords(sequence, records);
  out.committed = Index(index);
  return out;
}

TEST_F(WorkersTest, WhatIsCommittedIsNotedWithTheRecords) {
  for (const Runs runs : {Runs::kInCall, Runs::kInThread}) {
    Make(runs);
    Submit(Committed(7, 1, 1));
    CollectUntil("room 1000 behind 1");
    workers_.reset();
    EXPECT_EQ(log_.noted, Index(7));
    log_.noted = {};
  }
}

TEST_F(WorkersTest, WhatStaysCommittedIsWrittenByItself) {
  Make(Runs::kInThread);
  Submit(Committed(7));
  Submit(Committed(8));
  log_.AwaitHint(8);
  Submit(Committed(9));
  log_.AwaitHint(9);
}

// A thread that did not wait would use a whole core. The hint is written after 100 ms, and from
// then on the lock is looked at every 500 ms.
TEST_F(WorkersTest, AThreadThatHasNothingToDoWaits) {
  MakeWithLock(Runs::kInThread);
  const auto begin = std::chrono::steady_clock::now();
  Submit(Committed(7));
  log_.AwaitHint(7);
  log_.AwaitLook();
  log_.AwaitLook();
  EXPECT_GE(std::chrono::steady_clock::now() - begin, std::chrono::milliseconds(1'100));
}

TEST_F(WorkersTest, WhatIsCommittedIsWrittenAtTheEnd) {
  for (const Runs runs : {Runs::kInCall, Runs::kInThread}) {
    log_.hints.clear();
    Make(runs);
    Submit(Committed(runs == Runs::kInCall ? 7 : 8));
    workers_.reset();
    EXPECT_THAT(log_.hints, ElementsAre(runs == Runs::kInCall ? 7 : 8));
  }
}

// The hint could cover entries that are dropped.
TEST_F(WorkersTest, WhatIsCommittedIsNotNotedBeforeItsRecords) {
  Make(Runs::kInThread);
  log_.gate.Close();
  Submit(WithRecords(1, 1));
  log_.gate.AwaitSomebody();
  Submit(Committed(9, 2, 1));
  log_.sync_status = kBroken;
  log_.gate.Open();
  AwaitFailure();
  workers_.reset();
  EXPECT_EQ(log_.noted, Index());
  EXPECT_THAT(log_.hints, IsEmpty());
}

// The hint would cover entries that are dropped.
TEST_F(WorkersTest, WhatIsCommittedIsNotNotedIfItsRecordsAreDropped) {
  Inbox inbox;
  {
    LogWorker worker(&log_, &lock_, 0, &inbox, Runs::kInThread);
    log_.gate.Close();
    worker.Write(WithRecords(1, 1).records, 1, Index());
    log_.gate.AwaitSomebody();
    worker.Write(WithRecords(2, 1).records, 2, Index(9));
    worker.Stop();
    log_.gate.Open();
  }
  EXPECT_THAT(log_.batches, ElementsAre(1));
  EXPECT_EQ(log_.noted, Index());
  EXPECT_THAT(log_.hints, IsEmpty());
}

TEST_F(WorkersTest, ALostLockIsAFailureOfTheLog) {
  for (const Runs runs : {Runs::kInCall, Runs::kInThread}) {
    lock_.lost = false;
    log_.batches.clear();
    MakeWithLock(runs);
    lock_.lost = true;
    Submit(WithRecords(1, 1));
    AwaitFailure();
    EXPECT_TRUE(absl::IsFailedPrecondition(workers_->status())) << workers_->status();
    EXPECT_FALSE(workers_->persisted(1));
    workers_.reset();
    EXPECT_THAT(log_.batches, IsEmpty());
  }
}

// If its directory was taken away, the log may fail as well, but that only follows from it.
TEST_F(WorkersTest, ALockThatIsLostUnderASyncIsNoticedBeforeItIsAnswered) {
  for (const absl::Status& sync : {absl::OkStatus(), kBroken}) {
    lock_.lost = false;
    log_.sync_status = sync;
    MakeWithLock(Runs::kInThread);
    Collect();
    log_.gate.Close();
    Submit(WithRecords(1, 1));
    log_.gate.AwaitSomebody();
    lock_.lost = true;
    log_.gate.Open();
    AwaitFailure();
    EXPECT_TRUE(absl::IsFailedPrecondition(workers_->status())) << workers_->status();
    EXPECT_FALSE(workers_->persisted(1));
    workers_.reset();
  }
}

TEST_F(WorkersTest, ALostLockIsNoticedWhereNothingIsWritten) {
  MakeWithLock(Runs::kInThread);
  lock_.lost = true;
  AwaitFailure();
  EXPECT_TRUE(absl::IsFailedPrecondition(workers_->status())) << workers_->status();
}

}  // namespace
}  // namespace tidemark::disk_workers
