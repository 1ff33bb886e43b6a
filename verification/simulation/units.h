// Units of simulated time, in microseconds.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_UNITS_H_
#define TIDEMARK_VERIFICATION_SIMULATION_UNITS_H_

#include <cstdint>

namespace tidemark::simulation {

inline constexpr int64_t kMillisecondUs = 1'000;
inline constexpr int64_t kSecondUs = 1'000 * kMillisecondUs;

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_UNITS_H_
