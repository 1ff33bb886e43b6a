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
  size_t replays = 0;
  size_t failures = 0;
};

// Searches for up to a minute, and returns the transcript that fails most reliably. `origin` is the
// failed run's scenario, or null if its requests were random. `others` are more scenarios to try.
std::optional<RegressionTest> FindRegressionTest(const workload::Result& failed,
                                                 const Scenario* origin,
                                                 std::vector<Scenario> others,
                                                 ScenarioRunner* runner);

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_REGRESSION_TEST_H_
