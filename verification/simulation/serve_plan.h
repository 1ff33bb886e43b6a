// Gives the simulated nodes of some seeds the same options as the `serve` command.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_SERVE_PLAN_H_
#define TIDEMARK_VERIFICATION_SIMULATION_SERVE_PLAN_H_

#include "verification/simulation/plan.h"
#include "verification/simulation/settings.h"

namespace tidemark::simulation {

// For a third of the seeds, replaces the random options in `plan` with the options of the `serve`
// command. Settings::serve_options, if set, overrides this choice. Some of these runs also get a
// preferred leader or simulated memory limits.
void DrawServeOptions(const Settings& settings, Plan* plan);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_SERVE_PLAN_H_
