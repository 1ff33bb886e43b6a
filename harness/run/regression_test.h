// Turns a failed run into a short transcript that fails too.
#ifndef TIDEMARK_HARNESS_RUN_REGRESSION_TEST_H_
#define TIDEMARK_HARNESS_RUN_REGRESSION_TEST_H_

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "harness/run/scenario_runner.h"

namespace tidemark::run {

struct RegressionTest {
  std::string text;
  size_t replay_count = 0;
  size_t failure_count = 0;
};

// Searches for up to a minute, and returns the transcript that fails most reliably. `origin` is the
// failed run's scenario, or null if its requests were random. `other_scenarios` are more scenarios
// to try.
std::optional<RegressionTest> FindRegressionTest(const workload::TrialResult& failed_trial,
                                                 const Scenario* origin,
                                                 std::vector<Scenario> other_scenarios,
                                                 ScenarioRunner* runner);

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_REGRESSION_TEST_H_
