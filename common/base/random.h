// A small random number generator that returns the same numbers with every compiler and library.
// The distributions of the standard library do not promise that.
#ifndef TIDEMARK_COMMON_BASE_RANDOM_H_
#define TIDEMARK_COMMON_BASE_RANDOM_H_

#include <cstdint>

#include "common/base/assert.h"

namespace tidemark {

// SplitMix64 (Steele, Lea, Flood 2014): it has one word of state, passes BigCrush, and accepts any
// seed.
class Random {
 public:
  explicit Random(uint64_t seed) : state_(seed) {}

  // Returns 64 uniformly random bits.
  uint64_t Next() {
    uint64_t z = (state_ += 0x9e3779b97f4a7c15u);
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9u;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebu;
    return z ^ (z >> 31);
  }

  // Returns a random number that is never zero, for ids where zero means "none".
  uint64_t NextIdentity() {
    uint64_t bits = Next();
    return bits == 0 ? 1 : bits;
  }
  uint32_t NextIdentity32() {
    uint32_t bits = static_cast<uint32_t>(Next() >> 32);
    return bits == 0 ? 1 : bits;
  }

  // Returns a random integer in [low, high].
  int64_t Between(int64_t low, int64_t high) {
    TM_ASSERT(low <= high);
    uint64_t span = static_cast<uint64_t>(high - low) + 1;
    return low + static_cast<int64_t>(span == 0 ? Next() : Next() % span);
  }

 private:
  uint64_t state_;
};

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_BASE_RANDOM_H_
