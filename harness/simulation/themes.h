// Faults that do not go together with most others, and so have seeds of their own.
#ifndef TIDEMARK_HARNESS_SIMULATION_THEMES_H_
#define TIDEMARK_HARNESS_SIMULATION_THEMES_H_

#include "harness/simulation/plan.h"
#include "harness/simulation/settings.h"

namespace tidemark::simulation {

// May give the seed to one of these faults, and then takes out of `plan` what does not fit. Uses
// random numbers of its own, so that the other seeds stay the same.
void DrawTheme(const Settings& settings, Plan* plan);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_HARNESS_SIMULATION_THEMES_H_
