#include "node/memory/memory_guard.h"

#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

class GuardedMemory : public ::testing::Test {
 protected:
  bool NeedsLimit(uint64_t data, uint64_t limit = 0, bool is_current = true) {
    now_ = now_ + Duration::Millis(60'000);
    usage_ = {data,
              {data * percent_held_ / 100},
              limit,
              is_current,
              outcomes_ + surplus_ + reads_,
              reads_,
              max_reads_,
              floor_,
              surplus_,
              all_load_in_place_};
    usage_.is_taking_snapshot = true;
    return guard_.UpdateAndCheckLimit(now_, usage_);
  }

  std::optional<uint64_t> LimitForReads(uint64_t data, bool is_current = true) {
    NeedsLimit(data, /*limit=*/0, is_current);
    return guard_.NewKeptReadLimit(usage_);
  }

  uint64_t percent_held_ = 90;
  uint64_t reads_ = 0;
  uint64_t max_reads_ = 0;
  std::optional<uint64_t> floor_ = 200;
  uint64_t outcomes_ = 0;
  uint64_t surplus_ = 0;
  std::optional<bool> all_load_in_place_ = false;
  MemoryGuard::Usage usage_;
  Time now_;
  uint64_t capacity_ = 6'400;
  MemoryGuard guard_{[this] { return capacity_; }};
};

TEST_F(GuardedMemory, NeedsALimitOnlyNearItsCapacityAndWithoutOne) {
  EXPECT_FALSE(NeedsLimit(0));
  EXPECT_FALSE(NeedsLimit(6'000));
  EXPECT_TRUE(NeedsLimit(6'300));
  EXPECT_EQ(guard_.NewDataLimit(usage_, 0), 6'400u);
  EXPECT_FALSE(NeedsLimit(0, /*limit=*/6'400));
  EXPECT_FALSE(NeedsLimit(6'400, /*limit=*/6'400));
}

TEST_F(GuardedMemory, LeavesLargeDataAloneUntilItGrows) {
  EXPECT_FALSE(NeedsLimit(0, 0, /*is_current=*/false));
  EXPECT_FALSE(NeedsLimit(9'000));
  EXPECT_FALSE(NeedsLimit(9'050));
  EXPECT_TRUE(NeedsLimit(9'200));
  EXPECT_EQ(guard_.NewDataLimit(usage_, 10), 9'210u);
}

TEST_F(GuardedMemory, FollowsAResizedContainer) {
  EXPECT_FALSE(NeedsLimit(0));
  capacity_ *= 2;
  EXPECT_FALSE(NeedsLimit(9'000));
}

TEST_F(GuardedMemory, LowersALimitThatTheMemoryDoesNotHoldButRaisesNone) {
  EXPECT_FALSE(NeedsLimit(0, /*limit=*/20'000));
  EXPECT_FALSE(NeedsLimit(6'000, /*limit=*/20'000));
  EXPECT_TRUE(NeedsLimit(6'300, /*limit=*/20'000));
  EXPECT_EQ(guard_.NewDataLimit(usage_, 0), 6'400u);
  EXPECT_EQ(guard_.NewDataLimit(usage_, 15'000), std::nullopt);
}

TEST_F(GuardedMemory, LowersItsLimitWhenTheSameDataTakesMoreMemory) {
  EXPECT_FALSE(NeedsLimit(6'400, /*limit=*/6'400));
  percent_held_ = 150;
  EXPECT_TRUE(NeedsLimit(6'400, /*limit=*/6'400));
  EXPECT_LT(guard_.capacity(), 5'000u);
  EXPECT_EQ(guard_.NewDataLimit(usage_, 0), guard_.capacity());
}

TEST_F(GuardedMemory, LeavesRoomForRememberedOutcomes) {
  EXPECT_FALSE(NeedsLimit(4'400, /*limit=*/6'400));
  outcomes_ = 2'000;
  EXPECT_TRUE(NeedsLimit(4'400, /*limit=*/6'400));
  EXPECT_EQ(guard_.NewDataLimit(usage_, 0), 4'400u);
}

TEST_F(GuardedMemory, AdmitsSomeDataHoweverManyOutcomesThereAre) {
  EXPECT_FALSE(NeedsLimit(0));
  outcomes_ = 10'000;
  EXPECT_FALSE(NeedsLimit(500));
  EXPECT_EQ(guard_.capacity(), 800u);
}

TEST_F(GuardedMemory, CachedWriteResultsAreEvictedWhenTheDataNeedsTheMemory) {
  EXPECT_FALSE(NeedsLimit(0));
  surplus_ = 5'000;
  EXPECT_FALSE(NeedsLimit(1'200));
  EXPECT_EQ(guard_.OutcomeBytesToDrop(usage_), 0u);
  EXPECT_FALSE(NeedsLimit(4'200));
  EXPECT_EQ(guard_.capacity(), 6'400u);
  EXPECT_EQ(guard_.OutcomeBytesToDrop(usage_), 4'000u) << "half of the 2,000 that are left stay";
  EXPECT_FALSE(NeedsLimit(4'200, /*limit=*/0, /*is_current=*/false));
  EXPECT_EQ(guard_.OutcomeBytesToDrop(usage_), 0u);
}

TEST_F(GuardedMemory, CachedWriteResultsAreEvictedInBatchesAtTheDataLimit) {
  surplus_ = 100;
  EXPECT_FALSE(NeedsLimit(6'400, /*limit=*/6'400));
  EXPECT_EQ(guard_.OutcomeBytesToDrop(usage_), 0u);
  surplus_ = 101;
  EXPECT_FALSE(NeedsLimit(6'400, /*limit=*/6'400));
  EXPECT_EQ(guard_.OutcomeBytesToDrop(usage_), 101u);
}

TEST_F(GuardedMemory, CachedWriteResultsGetMemoryBeforeCachedReadResults) {
  reads_ = 2'900;
  surplus_ = 2'000;
  EXPECT_EQ(LimitForReads(2'007), 700u) << "the floor, and a quarter of the 2,000 that are left";
}

TEST_F(GuardedMemory, LimitsKeptReadsOnlyWhenTheyTakeHalfOfTheRoom) {
  reads_ = 2'900;
  EXPECT_EQ(LimitForReads(0), std::nullopt);
  EXPECT_EQ(LimitForReads(2'007, /*is_current=*/false), std::nullopt);
  EXPECT_EQ(LimitForReads(2'007), 1'200u) << "the floor, and a quarter of the 4,000 that are left";
  reads_ = max_reads_ = 1'200;
  EXPECT_EQ(LimitForReads(2'007), std::nullopt);
}

TEST_F(GuardedMemory, ShrinksKeptReadsToTheirFloorInAFewStepsBeforeItLimitsData) {
  int steps = 0;
  reads_ = 10'000;
  for (uint64_t data = 0; !NeedsLimit(data); data += 10) {
    if (const std::optional<uint64_t> limit = guard_.NewKeptReadLimit(usage_)) {
      reads_ = max_reads_ = *limit;
      ++steps;
    }
  }
  EXPECT_EQ(guard_.NewDataLimit(usage_, 0), 6'200u);
  EXPECT_EQ(reads_, floor_);
  EXPECT_LE(steps, 6);
  EXPECT_EQ(LimitForReads(9'000), std::nullopt);
}

TEST_F(GuardedMemory, RemovesTheLimitOfKeptReadsWhenThereIsRoomAgain) {
  reads_ = max_reads_ = 200;
  EXPECT_EQ(LimitForReads(6'000), std::nullopt);
  EXPECT_EQ(LimitForReads(1'000), 0u);
  capacity_ *= 2;
  EXPECT_EQ(LimitForReads(6'000), 0u);
}

TEST_F(GuardedMemory, LeavesRoomForAllKeptReadsIfTheLevelAllowsThemNoLimit) {
  floor_.reset();
  reads_ = 5'000;
  EXPECT_EQ(LimitForReads(1'000), std::nullopt);
  EXPECT_EQ(guard_.capacity(), 1'400u);
}

TEST_F(GuardedMemory, NoticesMoreMemoryWhileTheDataStandsAtItsLimit) {
  EXPECT_FALSE(NeedsLimit(6'400, /*limit=*/6'400));
  capacity_ *= 2;
  EXPECT_FALSE(NeedsLimit(6'400, /*limit=*/6'400));
  EXPECT_EQ(guard_.capacity(), 12'800u);
}

TEST_F(GuardedMemory, NoticesLessMemoryWhileTheDataIsSteadyAndHasNoLimit) {
  EXPECT_FALSE(NeedsLimit(1'000));
  capacity_ /= 2;
  EXPECT_FALSE(NeedsLimit(1'000));
  EXPECT_EQ(guard_.capacity(), 3'200u);
}

TEST_F(GuardedMemory, LooksUpTheMemoryOnlyEveryTenSecondsUnlessToldTo) {
  NeedsLimit(1'000);
  capacity_ /= 2;
  guard_.UpdateAndCheckLimit(now_ + Duration::Millis(9'999), usage_);
  EXPECT_EQ(guard_.capacity(), 6'400u);
  guard_.UpdateCapacity();
  guard_.UpdateAndCheckLimit(now_ + Duration::Millis(9'999), usage_);
  EXPECT_EQ(guard_.capacity(), 3'200u);
}

TEST_F(GuardedMemory, ClientsGetOnlyMemoryThatNothingElseNeeds) {
  NeedsLimit(0);
  EXPECT_EQ(guard_.MemoryForClients(usage_), 9'600u);
  EXPECT_EQ(guard_.MemoryForClients(usage_, /*loading_bytes=*/2'000), 8'800u);
  EXPECT_EQ(guard_.MemoryForClients(usage_, /*loading_bytes=*/7'000), 0u);
  usage_.memory.pinned_bytes = 3'400;
  usage_.backlog_bytes = (8 << 20) + 100;
  EXPECT_EQ(guard_.MemoryForClients(usage_), 9'000u);
  NeedsLimit(12'800);
  EXPECT_EQ(guard_.MemoryForClients(usage_), 0u);
}

TEST_F(GuardedMemory, ClientsKeepTheirMemoryWhileTemporaryNeedsFitIntoTheReserves) {
  NeedsLimit(6'400);
  const uint64_t steady = guard_.MemoryForClients(usage_);
  usage_.memory.pinned_bytes = usage_.memory.live_bytes / 16;
  usage_.backlog_bytes = 8 << 20;
  EXPECT_EQ(guard_.MemoryForClients(usage_, guard_.SpareMemory(usage_) / 8), steady);
  EXPECT_GT(steady, 0u);
}

class ChangeHistoryMemory : public GuardedMemory {
 protected:
  static constexpr uint64_t kMiB = uint64_t{1} << 20;

  ChangeHistoryMemory() {
    capacity_ = 3'200 * kMiB;
    NeedsLimit(0, /*limit=*/UINT64_MAX);  // makes the guard recompute its capacity
  }

  // Sets the data size, resizes the history until it is stable, and returns its size in MiB.
  uint64_t SettleAt(uint64_t data_mib) {
    NeedsLimit(data_mib * kMiB);
    while (const std::optional<uint64_t> next =
               guard_.NewHistoryLimit(usage_, 16 * kMiB, history_)) {
      EXPECT_LE(history_, *next + 2 * kMiB) << "one step would free too much";
      history_ = *next;
    }
    return history_ / kMiB;
  }

  uint64_t history_ = 16 * kMiB;
};

TEST_F(ChangeHistoryMemory, TheHistoryIsResizedToAnEighthOfTheDataSize) {
  EXPECT_EQ(SettleAt(100), 16u);
  EXPECT_EQ(SettleAt(1'600), 200u);
  EXPECT_EQ(SettleAt(1'596), 200u) << "it does not change with each write";
  EXPECT_EQ(SettleAt(136), 17u);
  EXPECT_EQ(SettleAt(0), 16u);
}

TEST_F(ChangeHistoryMemory, TheHistoryShrinksAsTheDataFillsMemory) {
  EXPECT_EQ(SettleAt(2'400), 300u);
  EXPECT_EQ(SettleAt(3'000), 66u);
  EXPECT_EQ(SettleAt(3'100), 16u);
  EXPECT_EQ(guard_.capacity(), 3'200 * kMiB);
}

TEST_F(ChangeHistoryMemory, TheHistoryShrinksWhenCachedWriteResultsNeedTheMemory) {
  EXPECT_EQ(SettleAt(2'900), 116u);
  surplus_ = 100 * kMiB;
  EXPECT_EQ(SettleAt(2'900), 16u);
}

TEST(KeptReadFloor, HoldsTwoOfTheLargestAnswers) {
  EXPECT_EQ(MinKeptReadBytes({.answer_bytes = 1'000}), 4u << 20);
  EXPECT_EQ(MinKeptReadBytes({.answer_bytes = 8 << 20}), 16u << 20);
}

TEST_F(GuardedMemory, CapacityRisesIfNoMemberNeedsASecondCopyToLoadSnapshots) {
  all_load_in_place_ = true;
  EXPECT_FALSE(NeedsLimit(0));
  EXPECT_FALSE(NeedsLimit(10'000));
  EXPECT_TRUE(NeedsLimit(10'500));
  EXPECT_NEAR(guard_.capacity(), 12'800.0 * 48 / 59, 2) << "gaps and old values need the rest";
  all_load_in_place_ = false;
  NeedsLimit(10'500);
  EXPECT_EQ(guard_.capacity(), 6'400u);
}

TEST_F(GuardedMemory, AnUnconnectedMemberIsAssumedToNeedMemoryForTwoCopies) {
  all_load_in_place_.reset();
  EXPECT_FALSE(NeedsLimit(0));
  EXPECT_TRUE(NeedsLimit(6'300));
  EXPECT_FALSE(NeedsLimit(8'000));
}

TEST_F(GuardedMemory, MemoryIsReservedForSortingManySmallKeys) {
  EXPECT_EQ(CapacityForInPlaceLoad(1'000, 1'000, {.live_bytes = 1'000, .sorting_bytes = 600}),
            1'250u);
}

TEST_F(GuardedMemory, WritesAreDelayedWhenASnapshotInProgressExhaustsSpareMemory) {
  all_load_in_place_ = true;
  percent_held_ = 100;
  NeedsLimit(6'400);
  EXPECT_EQ(guard_.SpareMemory(usage_), 4'934u);
  usage_.memory.pinned_bytes = 5'334;
  EXPECT_FALSE(guard_.NeedsBackpressure(usage_));
  ++usage_.memory.pinned_bytes;
  EXPECT_TRUE(guard_.NeedsBackpressure(usage_));
  usage_.is_taking_snapshot = false;
  EXPECT_FALSE(guard_.NeedsBackpressure(usage_));
}

TEST_F(ChangeHistoryMemory, ABacklogOfEntriesCausesBackpressureOnlyIfMemoryIsShort) {
  const auto needs_backpressure = [&](uint64_t data_mib, uint64_t backlog_mib) {
    NeedsLimit(data_mib * kMiB);
    usage_.backlog_bytes = backlog_mib * kMiB;
    return guard_.NeedsBackpressure(usage_);
  };
  EXPECT_FALSE(needs_backpressure(1'000, 100));
  EXPECT_FALSE(needs_backpressure(6'000, 8));
  EXPECT_TRUE(needs_backpressure(6'000, 9));
}

TEST_F(GuardedMemory, OutcomesAndAGrownHistoryAreNoSpareMemory) {
  EXPECT_EQ(guard_.SpareMemory({.outcome_bytes = 100, .extra_history_bytes = 300}), 12'000u);
}

TEST_F(GuardedMemory, ExpiryDuringASnapshotCausesNoBackpressureOnAFullNode) {
  percent_held_ = 100;
  for (uint64_t expired = 0; expired <= 10'000; expired += 500) {
    NeedsLimit(10'400 - expired);
    usage_.memory.pinned_bytes = expired;
    EXPECT_FALSE(guard_.NeedsBackpressure(usage_)) << expired;
  }
}

}  // namespace
}  // namespace tidemark::net
