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
// Returns the text that ParseFaults reads as `faults`.
std::string FormatFaults(uint32_t faults);

// Returns how often each fault was played, for example "3 crash, 17 directed". `played` is indexed
// by the fault's bit.
std::string PlayedText(const std::array<uint64_t, kFaultKinds>& played);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_FAULTS_FAULT_NAMES_H_
