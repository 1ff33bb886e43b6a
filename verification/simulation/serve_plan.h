// Gives the simulated nodes of some seeds the same options as the `serve` command.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_SERVE_PLAN_H_
#define TIDEMARK_VERIFICATION_SIMULATION_SERVE_PLAN_H_

#include "verification/simulation/plan.h"
#include "verification/simulation/settings.h"

namespace tidemark::simulation {

// Replaces the random options in `plan` with the options of `serve`. Does so for a third of the
// seeds, unless Settings::serve_options is set. Some of these seeds also get a preferred leader or
// a memory guard.
void DrawServe(const Settings& settings, Plan* plan);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_SERVE_PLAN_H_
