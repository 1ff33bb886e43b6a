// Hashes of sets, which can be updated incrementally when a member is added or removed.
#ifndef TIDEMARK_HARNESS_CHECK_DIGEST_H_
#define TIDEMARK_HARNESS_CHECK_DIGEST_H_

#include <cstdint>
#include <utility>

#include "common/base/hash.h"

namespace tidemark::check {

// A 128-bit hash of a set: the XOR of its members' hashes. Sets with equal digests are assumed to
// be equal. That is wrong once in 2^60 sets, which is less likely than a memory error.
struct SetDigest {
  uint64_t a = 0;
  uint64_t b = 0;

  // Adds the member, or removes it if the set contains it.
  void Toggle(const SetDigest& member) {
    a ^= member.a;
    b ^= member.b;
  }
  bool operator==(const SetDigest& other) const { return a == other.a && b == other.b; }
  template <typename H>
  friend H AbslHashValue(H h, const SetDigest& digest) {
    return H::combine(std::move(h), digest.a);
  }
};

// Returns the digest of the member (`kind`, `id`, `value`). `kind` is 0 or 1.
inline SetDigest MemberDigest(uint64_t kind, uint64_t id, uint64_t value) {
  const uint64_t first = HashFinish(HashFinish(id * 2 + kind + 0x9e3779b97f4a7c15u) + value);
  const uint64_t second =
      HashFinish(HashFinish(id * 2 + kind + 0xd1b54a32d192ed03u) ^ HashFinish(value));
  return {first, second};
}

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_DIGEST_H_
