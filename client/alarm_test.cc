#include "client/alarm.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <utility>

#include "gtest/gtest.h"

namespace tidemark::client {
namespace {

Time AfterMs(int64_t ms) { return Time{} + Duration::Millis(ms); }

// A client that always has a call with a deadline after an hour, and short ones with a deadline
// 100 ms after their beginning.
class AlarmTest : public ::testing::Test {
 protected:
  void PassUntil(Time time) {
    while (!timers_.empty() && timers_.begin()->first <= time) {
      now_ = timers_.begin()->first;
      timers_.extract(timers_.begin()).mapped()();
    }
    now_ = time;
  }

  static constexpr int64_t kHourMs = 3'600'000;

  Time now_;
  Time next_ = AfterMs(kHourMs);
  int rings_ = 0;
  std::multimap<Time, std::function<void()>> timers_;
  Alarm alarm_{
      [this](Time at, std::function<void()> task) { timers_.emplace(at, std::move(task)); },
      [this] {
        ++rings_;
        if (next_ <= now_) next_ = AfterMs(kHourMs);
        alarm_.RingNoLaterThan(next_);
      }};
};

TEST_F(AlarmTest, ShortCallsBesideALongOneLeaveNoTimers) {
  alarm_.RingNoLaterThan(next_);
  size_t max = 0;
  for (int i = 1; i <= 1'000; ++i) {
    PassUntil(AfterMs(i * 10));
    next_ = std::min(next_, now_ + Duration::Millis(100));
    alarm_.RingNoLaterThan(next_);
    max = std::max(max, timers_.size());
  }
  EXPECT_LE(max, 2u);
  EXPECT_LE(rings_, 110);
}

TEST_F(AlarmTest, RingsAtTheEarliestTimeAndAtLaterOnes) {
  alarm_.RingNoLaterThan(next_);
  next_ = AfterMs(50);
  alarm_.RingNoLaterThan(next_);
  PassUntil(AfterMs(49));
  EXPECT_EQ(rings_, 0);
  PassUntil(AfterMs(50));
  EXPECT_EQ(rings_, 1);
  next_ = Time::Never();
  PassUntil(AfterMs(kHourMs));
  EXPECT_EQ(rings_, 2);
  EXPECT_TRUE(timers_.empty());
}

}  // namespace
}  // namespace tidemark::client
