// The fingerprints of the worlds that were already seen.
#ifndef TIDEMARK_VERIFICATION_EXPLORE_VISITED_H_
#define TIDEMARK_VERIFICATION_EXPLORE_VISITED_H_

#include <array>
#include <cstddef>
#include <cstdint>

#include "absl/container/flat_hash_set.h"
#include "common/base/mutex.h"

namespace tidemark::explore {

class VisitedSet {
 public:
  // Returns whether `fingerprint` is new. If several threads insert the same one at once, exactly
  // one of them gets true.
  bool Insert(uint64_t fingerprint) {
    Shard& shard = shards_[fingerprint >> 55];
    MutexLock lock(shard.mutex);
    return shard.fingerprints.insert(fingerprint).second;
  }

  size_t size() const {
    size_t size = 0;
    for (const Shard& shard : shards_) {
      const MutexLock lock(shard.mutex);
      size += shard.fingerprints.size();
    }
    return size;
  }

 private:
  struct alignas(64) Shard {
    mutable Mutex mutex;
    absl::flat_hash_set<uint64_t> fingerprints TM_GUARDED_BY(mutex);
  };

  std::array<Shard, 512> shards_;
};

}  // namespace tidemark::explore

#endif  // TIDEMARK_VERIFICATION_EXPLORE_VISITED_H_
