// Measures how many simulated seconds one core runs in a second: five nodes, 100 client operations
// in a simulated second, half of them reads, with all checks.
//
//   speed [SEEDS [basic | all]]
//
// `basic` has the faults of messages, processes, clocks and disks that any replicated system meets.
// `all` adds those that know our protocol, changes of the members, large values and the rest.
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string_view>

#include "verification/simulation/campaign/result_line.h"
#include "verification/simulation/simulation.h"

namespace tidemark::bench {

using simulation::AddCounts;
using simulation::kClockSkew;
using simulation::kClogging;
using simulation::kCrash;
using simulation::kDuplication;
using simulation::kLateMessages;
using simulation::kMessageLoss;
using simulation::kPartition;
using simulation::kPause;
using simulation::kSlowDisk;
using simulation::kTinyLimits;
using simulation::kWipe;
using simulation::RunResult;
using simulation::Settings;
using simulation::Simulate;

namespace {

constexpr uint32_t kBasicFaults = kMessageLoss | kDuplication | kLateMessages | kClogging |
                                  kPartition | kCrash | kWipe | kPause | kClockSkew | kSlowDisk |
                                  kTinyLimits;

// Returns false if a seed has failed.
bool Measure(const char* name, uint32_t faults, uint64_t seeds) {
  using Clock = std::chrono::steady_clock;
  Settings settings;
  settings.node_count = 5;
  settings.fault_mask = faults;
  settings.operations_per_second = 160;  // some sessions wait, and none ask after the faults
  RunResult sums;
  double simulated = 0;
  const auto began = Clock::now();
  for (settings.seed = 1; settings.seed <= seeds; ++settings.seed) {
    const RunResult result = Simulate(settings);
    if (result.violation) {
      std::printf("seed %llu: %s: %s\n", static_cast<unsigned long long>(settings.seed),
                  result.violation->check.c_str(), result.violation->text.c_str());
      return false;
    }
    AddCounts(result, &sums);
    simulated += static_cast<double>(result.ended_at_us) / 1e6;
  }
  const double seconds = std::chrono::duration<double>(Clock::now() - began).count();
  std::printf("%s faults: %.0f simulated seconds in %.2f s: %.0f times real time on one core\n",
              name, simulated, seconds, simulated / seconds);
  std::printf(
      "  %.0f events a simulated second, %.0f ns each; %.1f operations a simulated second\n",
      static_cast<double>(sums.event_count) / simulated,
      seconds * 1e9 / static_cast<double>(sums.event_count),
      static_cast<double>(sums.clients.invoked_calls) / simulated);
  return true;
}

}  // namespace
}  // namespace tidemark::bench

int main(int argc, char** argv) {
  namespace simulation = tidemark::simulation;
  const uint64_t seeds = argc > 1 ? std::strtoull(argv[1], nullptr, 10) : 200;
  const std::string_view only = argc > 2 ? argv[2] : "";
  if (seeds == 0 || argc > 3 || (argc == 3 && only != "basic" && only != "all")) {
    std::fprintf(stderr, "usage: speed [SEEDS [basic | all]]\n");
    return 2;
  }
  if (only != "all" && !tidemark::bench::Measure("basic", tidemark::bench::kBasicFaults, seeds)) {
    return 1;
  }
  if (only != "basic" && !tidemark::bench::Measure("all", simulation::kAllFaults, seeds)) return 1;
  return 0;
}
