// Reduces a failing run to a short one that fails in the same way.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_MINIMISE_H_
#define TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_MINIMISE_H_

#include <functional>

#include "absl/status/statusor.h"
#include "verification/simulation/settings.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {

struct MinimisedRun {
  Settings settings;
  RunResult result;
  int run_count = 0;
};

// Leaves out faults, operations and the time after the failure as long as the same check fails
// (delta debugging: Zeller and Hildebrandt 2002). Tries at most `max_runs` runs; `run` carries them
// out.
MinimisedRun Minimise(const Settings& settings, const RunResult& result, int max_runs,
                      const std::function<absl::StatusOr<RunResult>(const Settings&)>& run);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_MINIMISE_H_
