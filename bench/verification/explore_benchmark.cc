// Measures how many worlds are explored in a second: all executions of three nodes with two writes,
// a crash, a lost message and a timeout, to the depth at which there are more than ten million
// worlds.
#include <cstdint>
#include <cstdio>

#include "common/process/processors.h"
#include "verification/explore/explorer.h"
#include "verification/explore/options.h"
#include "verification/explore/report.h"

namespace tidemark::bench {

using explore::Budget;
using explore::Explore;
using explore::Report;
using explore::SearchLimits;
using explore::TextOf;
using explore::WorldOptions;

namespace {

constexpr int kDepth = 12;
constexpr uint64_t kStates = 10'000'000;

int Run() {
  WorldOptions options;
  options.budgets.Set(Budget::kWrites, 2);
  options.budgets.Set(Budget::kTimeouts, 1);
  options.budgets.Set(Budget::kCrashes, 1);
  options.budgets.Set(Budget::kDrops, 1);
  SearchLimits limits;
  limits.max_depth = kDepth;
  limits.jobs = static_cast<int>(UsableProcessors());
  const Report report = Explore(options, limits, nullptr);
  std::printf("%s", TextOf(report).c_str());
  return report.stop_reason == Report::StopReason::kDepth && report.states >= kStates ? 0 : 1;
}

}  // namespace
}  // namespace tidemark::bench

int main() { return tidemark::bench::Run(); }
