#include "node/serve/step_scheduler.h"

#include <atomic>
#include <future>
#include <optional>
#include <thread>

#include "common/net/clock.h"
#include "common/net/io_thread.h"
#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

// The test is the core thread. A Sleep that is not woken would last until the test's timeout.
class StepSchedulerTest : public ::testing::Test {
 protected:
  StepSchedulerTest() { scheduler_.AllowStepsIn(io_.loop()); }

  void Announce() {
    io_.loop()->Post([this] { scheduler_.NotifyInputReady(); });
  }
  // An announcement may come before the core thread sleeps, and then wakes it instead.
  void SleepUntilSteps(int steps, Time deadline) {
    while (steps_ < steps) {
      Announce();
      scheduler_.Sleep(deadline, -1, /*let_io_threads_step=*/true);
    }
  }

  std::optional<Time> next_;
  std::atomic<int> steps_ = 0;
  std::atomic<bool> in_step_ = false;
  StepScheduler scheduler_{[this] {
    in_step_ = true;
    ++steps_;
    std::this_thread::yield();
    in_step_ = false;
    return next_;
  }};
  IoThread io_;
};

TEST_F(StepSchedulerTest, WorkThatAStepLeavesWakesTheCoreThread) {
  SleepUntilSteps(100, Time::Never());
  EXPECT_FALSE(in_step_);
}

TEST_F(StepSchedulerTest, AnEarlierDeadlineWakesTheCoreThread) {
  next_ = Now() + Duration::Millis(1'000'000);
  SleepUntilSteps(100, Time::Never());
  EXPECT_FALSE(in_step_);
}

TEST_F(StepSchedulerTest, NobodyElseStepsWhileTheCoreThreadIsAwake) {
  next_ = Time::Never();
  std::atomic<bool> ends = false;
  std::thread announcer([&] {
    while (!ends) {
      std::promise<void> announced;
      Announce();
      io_.loop()->Post([&announced] { announced.set_value(); });
      announced.get_future().wait();
    }
  });
  for (int rounds = 0; rounds < 200 || steps_ == 0; ++rounds) {
    scheduler_.Sleep(Now() + Duration::Millis(1), -1, /*let_io_threads_step=*/true);
    const int before = steps_;
    EXPECT_FALSE(in_step_);
    std::this_thread::yield();
    EXPECT_EQ(steps_, before);
  }
  ends = true;
  announcer.join();
}

TEST_F(StepSchedulerTest, TheCoreThreadIsWokenIfItDoesNotLendOrTheThreadIsNotAdmitted) {
  Announce();
  scheduler_.Sleep(Time::Never(), -1, /*let_io_threads_step=*/false);
  IoThread other;
  other.loop()->Post([this] { scheduler_.NotifyInputReady(); });
  scheduler_.Sleep(Time::Never(), -1, /*let_io_threads_step=*/true);
  EXPECT_EQ(steps_, 0);
}

}  // namespace
}  // namespace tidemark::net
