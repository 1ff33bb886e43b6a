// A run in which the load goes on after a short fault. The reads must be served locally again, and
// the link must carry no more than before (docs/internals/simulation.md, runs under steady load).
#ifndef TIDEMARK_VERIFICATION_SIMULATION_STEADY_STEADY_RUN_H_
#define TIDEMARK_VERIFICATION_SIMULATION_STEADY_STEADY_RUN_H_

#include <cstdint>
#include <optional>
#include <string>

#include "common/base/time.h"
#include "harness/check/violation.h"
#include "verification/simulation/steady/scenario.h"

namespace tidemark::simulation::steady {

// A hub is a replica that feeds other replicas. A layout with a hub may take this many seconds
// longer to recover than a layout with a single replica.
inline constexpr int64_t kHubExtraRecoverySeconds = 15;

// A run fails with this name if the run lacks what a check needs, such as reads.
inline constexpr char kNothingToCheck[] = "nothing to judge";

struct ScenarioResult {
  std::optional<check::Violation> violation;
  Time ended_at;
  uint64_t event_count = 0;
};

// `seed` is for all that the scenario leaves open. Appends the figures of each second, and what the
// processes have logged, to `timeline` unless that is null.
ScenarioResult RunScenario(const Scenario& scenario, uint64_t seed,
                           std::string* timeline = nullptr);

}  // namespace tidemark::simulation::steady

#endif  // TIDEMARK_VERIFICATION_SIMULATION_STEADY_STEADY_RUN_H_
