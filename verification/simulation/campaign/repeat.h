// Builds the command that repeats a run.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_REPEAT_H_
#define TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_REPEAT_H_

#include <string>

#include "verification/simulation/settings.h"

namespace tidemark::simulation {

// Returns the command that runs exactly `settings` again.
std::string RepeatCommand(const Settings& settings);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_REPEAT_H_
