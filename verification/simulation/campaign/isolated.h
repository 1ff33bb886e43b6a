// Runs simulations in processes of their own. A run may end in an assertion of the node, which ends
// its process and counts as a violation.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_ISOLATED_H_
#define TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_ISOLATED_H_

#include <cstdint>
#include <functional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "verification/simulation/settings.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {

struct SeedRun {
  uint64_t seed = 0;
  // The run is one of the seed's futures; result.reseeds says which.
  bool is_future = false;
  // If the process died, the violation is named "assertion" and has the fatal message of the
  // process.
  RunResult result;
};

// Returns how much time was simulated. The time that a future shares with its seed counts only for
// the seed.
int64_t SimulatedUs(const SeedRun& run);

struct SeedBatch {
  Settings settings;  // the seed is ignored
  uint64_t first_seed = 1;
  uint64_t seed_count = 1;
  int jobs = 1;               // processes that run at the same time
  int futures_per_point = 0;  // for each coverage point that is worth it (futures.h)
  std::function<RunResult(const Settings&, ForkPolicy*)> simulate = Simulate;
};

// Runs every seed of `batch`, and futures of some. Calls `on_run` for each run as it ends, in any
// order, until `on_run` returns false. Errors: Internal if processes cannot be started;
// ResourceExhausted if one got no memory.
absl::Status RunBatch(const SeedBatch& batch, const std::function<bool(const SeedRun&)>& on_run);

// Runs a single simulation.
absl::StatusOr<RunResult> RunIsolated(const Settings& settings);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_ISOLATED_H_
