// Runs many seeds under steady load, and prints what became of them.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_STEADY_STEADY_CAMPAIGN_H_
#define TIDEMARK_VERIFICATION_SIMULATION_STEADY_STEADY_CAMPAIGN_H_

#include <cstdint>

#include "absl/status/statusor.h"

namespace tidemark::simulation::steady {

struct CampaignOptions {
  uint64_t first_seed = 1;
  uint64_t seed_count = 1;
  int jobs = 1;
  bool keep_going = false;  // after a seed has failed
};

// Returns how many seeds have failed, or an error of RunBatch. For a single seed, it also prints
// the timeline.
absl::StatusOr<uint64_t> RunCampaign(const CampaignOptions& options);

}  // namespace tidemark::simulation::steady

#endif  // TIDEMARK_VERIFICATION_SIMULATION_STEADY_STEADY_CAMPAIGN_H_
