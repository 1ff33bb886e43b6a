// Mixes 64-bit words into hashes that are the same in every process (absl::Hash has a new seed in
// each). Do not use them where an attacker may choose the input: collisions are easy to construct.
#ifndef TIDEMARK_COMMON_BASE_HASH_H_
#define TIDEMARK_COMMON_BASE_HASH_H_

#include <cstdint>

namespace tidemark {

// One step of a running hash. For a fixed `state` it is a bijection of `word`, and for a fixed
// `word` a bijection of `state`.
constexpr uint64_t HashStep(uint64_t state, uint64_t word) {
  state = (state ^ word) * 0x9e3779b97f4a7c15u;
  return state ^ (state >> 32);
}

// Lets each input bit influence all output bits (the last steps of SplitMix64). Finished hashes may
// be added up to hash a set.
constexpr uint64_t HashFinish(uint64_t state) {
  state = (state ^ (state >> 30)) * 0xbf58476d1ce4e5b9u;
  state = (state ^ (state >> 27)) * 0x94d049bb133111ebu;
  return state ^ (state >> 31);
}

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_BASE_HASH_H_
