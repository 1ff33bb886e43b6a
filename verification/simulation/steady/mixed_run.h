// A run in which several different applications read from a follower or replica that is catching up
// in the far region. The run checks the four properties listed under "Sharing a link" in
// docs/internals/replicas.md. Each property is checked only if it applies to the workload.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_STEADY_MIXED_RUN_H_
#define TIDEMARK_VERIFICATION_SIMULATION_STEADY_MIXED_RUN_H_

#include <cstdint>
#include <string>

#include "verification/simulation/steady/steady_run.h"

namespace tidemark::simulation::steady {

// Like RunScenario in steady_run.h, for a mixed workload. REQUIRES: `scenario.mix` is set.
ScenarioResult RunMixed(const Scenario& scenario, uint64_t seed, std::string* timeline);

}  // namespace tidemark::simulation::steady

#endif  // TIDEMARK_VERIFICATION_SIMULATION_STEADY_MIXED_RUN_H_
