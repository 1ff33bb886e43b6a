// The moments from which on a run uses different random numbers, as given on the command line:
// "12345:99,67890:7" has the time in microseconds and a number for each.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_RESEEDS_H_
#define TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_RESEEDS_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "verification/simulation/settings.h"

namespace tidemark::simulation {

// Errors: InvalidArgument, which names the part that is malformed. The times must not decrease.
absl::StatusOr<std::vector<Reseed>> ParseReseeds(std::string_view text);
// Returns the text that ParseReseeds reads as `reseeds`.
std::string FormatReseeds(const std::vector<Reseed>& reseeds);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_RESEEDS_H_
