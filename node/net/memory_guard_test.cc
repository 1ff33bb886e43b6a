#include "node/net/memory_guard.h"

#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

class GuardedMemory : public ::testing::Test {
 protected:
  bool NeedsLimit(uint64_t data, uint64_t limit = 0, bool is_current = true) {
    now_ = now_ + Duration::Millis(60'000);
    return guard_.NeedsLimit(now_, {data, limit, is_current});
  }

  Time now_;
  uint64_t capacity_ = 6'400;
  MemoryGuard guard_{[this] { return capacity_; }};
};

TEST_F(GuardedMemory, NeedsALimitOnlyNearItsCapacityAndWithoutOne) {
  EXPECT_FALSE(NeedsLimit(0));
  EXPECT_FALSE(NeedsLimit(6'000));
  EXPECT_TRUE(NeedsLimit(6'300));
  EXPECT_FALSE(NeedsLimit(9'000, /*limit=*/20'000));
}

TEST_F(GuardedMemory, LeavesLargeDataAloneUntilItGrows) {
  EXPECT_FALSE(NeedsLimit(0, 0, /*is_current=*/false));
  EXPECT_FALSE(NeedsLimit(9'000));
  EXPECT_FALSE(NeedsLimit(9'050));
  EXPECT_TRUE(NeedsLimit(9'200));
}

TEST_F(GuardedMemory, FollowsAResizedContainer) {
  EXPECT_FALSE(NeedsLimit(0));
  capacity_ *= 2;
  EXPECT_FALSE(NeedsLimit(9'000));
}

}  // namespace
}  // namespace tidemark::net
