// Sets of numbers on the command line: "3-7,9".
#ifndef TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_RANGES_H_
#define TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_RANGES_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace tidemark::simulation {

// Returns the set as flags: element i is true if i is in the set. Errors: InvalidArgument, which
// names the part that is malformed.
absl::StatusOr<std::vector<bool>> ParseRanges(std::string_view text);

// Returns the shortest text that ParseRanges reads as this set; empty for the empty set.
std::string FormatRanges(const std::vector<bool>& set);

// Returns how many of `total` numbered things are left without those in `set`.
size_t CountRemaining(size_t total, const std::vector<bool>& set);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_RANGES_H_
