#include "node/serve/longest_step.h"

#include <ctime>
#include <thread>

#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

void UseCpuFor(int64_t ms) {
  const auto used_ms = [] {
    timespec used{};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return used.tv_sec * 1'000 + used.tv_nsec / 1'000'000;
  };
  for (const int64_t end = used_ms() + ms; used_ms() <= end;) {
  }
}

TEST(LongestStepTest, ReportsTheMostCpuTimeUsedByOneMeasuredCallOnAnyThread) {
  LongestStep longest;
  longest.Measure([] { UseCpuFor(2); });
  std::thread([&] { longest.Measure([] { UseCpuFor(10); }); }).join();
  longest.Measure([] {});
  EXPECT_GE(longest.cpu_time().ToMillis(), 10);
}

TEST(LongestStepTest, ExcludesWaitingAndWorkOutsideTheMeasuredCalls) {
  LongestStep longest;
  longest.Measure([] {});
  UseCpuFor(100);
  longest.Measure([] { std::thread(UseCpuFor, 100).join(); });
  EXPECT_LT(longest.cpu_time().ToMillis(), 100);
}

}  // namespace
}  // namespace tidemark::net
