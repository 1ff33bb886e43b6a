// A hash with a secret key. Without the key nobody can compute a hash, not even from the hashes of
// other messages.
#ifndef TIDEMARK_COMMON_BASE_SIPHASH_H_
#define TIDEMARK_COMMON_BASE_SIPHASH_H_

#include <cstdint>
#include <string_view>

namespace tidemark {

// A key of 128 bits. The 16 key bytes of the reference implementation are k0 and k1 in
// little-endian order.
struct SipKey {
  uint64_t k0 = 0;
  uint64_t k1 = 0;
};

// SipHash-2-4 (Aumasson and Bernstein, "SipHash: a fast short-input PRF", 2012).
uint64_t SipHash24(const SipKey& key, std::string_view message);
// The hash of the eight bytes of `word` in little-endian order.
uint64_t SipHash24(const SipKey& key, uint64_t word);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_BASE_SIPHASH_H_
