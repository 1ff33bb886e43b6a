// The names of faults on the command line.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_FAULTS_FAULT_NAMES_H_
#define TIDEMARK_VERIFICATION_SIMULATION_FAULTS_FAULT_NAMES_H_

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "verification/simulation/settings.h"

namespace tidemark::simulation {

// Returns "loss, duplication, …".
std::string FaultNames();

// Parses "all", "none", or names separated by commas; "all,-wipe" means all except that one.
// Errors: InvalidArgument, which names the unknown word.
absl::StatusOr<uint32_t> ParseFaults(std::string_view text);
// Returns the text that ParseFaults reads as `fault_mask`.
std::string FormatFaults(uint32_t fault_mask);

// Returns how often each fault was injected, for example "3 crash, 17 directed". `fault_counts` is
// indexed by the fault's bit.
std::string FormatFaultCounts(const std::array<uint64_t, kFaultKindCount>& fault_counts);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_FAULTS_FAULT_NAMES_H_
