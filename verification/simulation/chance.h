// Functions that draw random numbers.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_CHANCE_H_
#define TIDEMARK_VERIFICATION_SIMULATION_CHANCE_H_

#include <cstdint>

#include "common/base/random.h"

namespace tidemark::simulation {

// Returns an integer in [low, high], for spans below 2^32: 32 random bits as a fraction of the
// span. This needs no division, which matters because a run makes several such draws for each
// message.
inline int64_t DrawBetween(Random* random, int64_t low, int64_t high) {
  const uint64_t span = static_cast<uint64_t>(high - low) + 1;
  return low + static_cast<int64_t>(((random->Next() >> 32) * span) >> 32);
}

// Returns true with a probability of `permille` in 1,000.
inline bool ChancePermille(Random* random, int permille) {
  return permille > 0 && DrawBetween(random, 0, 999) < permille;
}

// The same in percent, for what is drawn only once in a run.
inline bool ChancePercent(Random* random, int percent) { return random->Between(0, 99) < percent; }

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CHANCE_H_
