#include "node/net/memory_guard.h"

#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

class GuardedMemory : public ::testing::Test {
 protected:
  bool NeedsLimit(uint64_t data, uint64_t limit = 0, bool is_current = true) {
    now_ = now_ + Duration::Millis(60'000);
    usage_ = {data, {data * percent_held_ / 100, data * 9 / 10}, limit, is_current, outcomes_};
    return guard_.NeedsLimit(now_, usage_);
  }

  uint64_t percent_held_ = 90;
  uint64_t outcomes_ = 0;
  MemoryGuard::Usage usage_;
  Time now_;
  uint64_t capacity_ = 6'400;
  MemoryGuard guard_{[this] { return capacity_; }};
};

TEST_F(GuardedMemory, NeedsALimitOnlyNearItsCapacityAndWithoutOne) {
  EXPECT_FALSE(NeedsLimit(0));
  EXPECT_FALSE(NeedsLimit(6'000));
  EXPECT_TRUE(NeedsLimit(6'300));
  EXPECT_EQ(guard_.Limit(usage_, 0), 6'400u);
  EXPECT_FALSE(NeedsLimit(0, /*limit=*/6'400));
  EXPECT_FALSE(NeedsLimit(6'400, /*limit=*/6'400));
}

TEST_F(GuardedMemory, LeavesLargeDataAloneUntilItGrows) {
  EXPECT_FALSE(NeedsLimit(0, 0, /*is_current=*/false));
  EXPECT_FALSE(NeedsLimit(9'000));
  EXPECT_FALSE(NeedsLimit(9'050));
  EXPECT_TRUE(NeedsLimit(9'200));
  EXPECT_EQ(guard_.Limit(usage_, 10), 9'210u);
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
  EXPECT_EQ(guard_.Limit(usage_, 0), 6'400u);
  EXPECT_EQ(guard_.Limit(usage_, 15'000), std::nullopt);
}

TEST_F(GuardedMemory, LowersItsLimitWhenTheSameDataTakesMoreMemory) {
  EXPECT_FALSE(NeedsLimit(6'400, /*limit=*/6'400));
  percent_held_ = 150;
  EXPECT_TRUE(NeedsLimit(6'400, /*limit=*/6'400));
  EXPECT_LT(guard_.capacity(), 5'000u);
  EXPECT_EQ(guard_.Limit(usage_, 0), guard_.capacity());
}

TEST_F(GuardedMemory, LeavesRoomForRememberedOutcomes) {
  EXPECT_FALSE(NeedsLimit(4'400, /*limit=*/6'400));
  outcomes_ = 2'000;
  EXPECT_TRUE(NeedsLimit(4'400, /*limit=*/6'400));
  EXPECT_EQ(guard_.Limit(usage_, 0), 4'400u);
}

TEST_F(GuardedMemory, AdmitsSomeDataHoweverManyOutcomesThereAre) {
  EXPECT_FALSE(NeedsLimit(0));
  outcomes_ = 10'000;
  EXPECT_FALSE(NeedsLimit(500));
  EXPECT_EQ(guard_.capacity(), 800u);
}

}  // namespace
}  // namespace tidemark::net
