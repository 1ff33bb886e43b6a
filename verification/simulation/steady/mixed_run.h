// A run in which applications with different needs read at a far process while that process catches
// up. The run checks the four properties of sharing a link (docs/internals/replicas.md) for each
// application.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_STEADY_MIXED_RUN_H_
#define TIDEMARK_VERIFICATION_SIMULATION_STEADY_MIXED_RUN_H_

#include <cstdint>
#include <string>

#include "verification/simulation/steady/steady_run.h"

namespace tidemark::simulation::steady {

// As Run. REQUIRES: the scenario has a Mix.
Outcome RunMixed(const Scenario& scenario, uint64_t seed, std::string* timeline);

}  // namespace tidemark::simulation::steady

#endif  // TIDEMARK_VERIFICATION_SIMULATION_STEADY_MIXED_RUN_H_
