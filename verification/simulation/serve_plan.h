// Lets some seeds run their nodes as `serve` does.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_SERVE_PLAN_H_
#define TIDEMARK_VERIFICATION_SIMULATION_SERVE_PLAN_H_

#include "verification/simulation/plan.h"
#include "verification/simulation/settings.h"

namespace tidemark::simulation {

// In a third of the seeds, or as Settings::serve_options says, replaces the options that `plan`
// has drawn with the options of `serve`. Some of these seeds get a preferred leader or a memory
// guard.
void DrawServe(const Settings& settings, Plan* plan);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_SERVE_PLAN_H_
