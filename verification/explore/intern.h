// A table that stores each distinct value once, forever, and gives it a number. Threads may add and
// read at the same time.
#ifndef TIDEMARK_VERIFICATION_EXPLORE_INTERN_H_
#define TIDEMARK_VERIFICATION_EXPLORE_INTERN_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "common/base/assert.h"
#include "common/base/mutex.h"

namespace tidemark::explore {

template <typename T>
class InternTable {
 public:
  // Returns the number of the value with this fingerprint, or nullopt if there is none.
  std::optional<uint32_t> Find(uint64_t fingerprint) const {
    const Shard& shard = ShardOf(fingerprint);
    MutexLock lock(shard.mutex);
    const auto it = shard.ids.find(fingerprint);
    if (it == shard.ids.end()) return std::nullopt;
    return it->second;
  }

  // Returns the number of the value with this fingerprint. If there is none, `make` makes the
  // value.
  template <typename Make>
  uint32_t Intern(uint64_t fingerprint, Make make) {
    Shard& shard = ShardOf(fingerprint);
    MutexLock lock(shard.mutex);
    const auto [it, is_new] = shard.ids.try_emplace(fingerprint, 0);
    if (is_new) it->second = Keep(make());
    return it->second;
  }

  // Returns the value with this number. A thread that got the number from another thread must have
  // synchronised with it.
  const T& operator[](uint32_t id) const {
    return *chunks_[id / kChunk].load(std::memory_order_acquire)[id % kChunk];
  }

  size_t size() const { return size_.load(std::memory_order_relaxed); }

 private:
  static constexpr size_t kShards = 256;
  static constexpr size_t kChunk = 4096;
  static constexpr size_t kMaxChunks = 16384;

  struct alignas(64) Shard {
    mutable Mutex mutex;
    absl::flat_hash_map<uint64_t, uint32_t> ids TM_GUARDED_BY(mutex);
  };
  using Slot = std::optional<T>;

  Shard& ShardOf(uint64_t fingerprint) { return shards_[fingerprint >> 56]; }
  const Shard& ShardOf(uint64_t fingerprint) const { return shards_[fingerprint >> 56]; }

  uint32_t Keep(T value) {
    MutexLock lock(growth_);
    const size_t id = size_.load(std::memory_order_relaxed);
    TM_ASSERT(id < kChunk * kMaxChunks);
    if (id % kChunk == 0) {
      owned_[id / kChunk] = std::make_unique<Slot[]>(kChunk);
      chunks_[id / kChunk].store(owned_[id / kChunk].get(), std::memory_order_release);
    }
    owned_[id / kChunk][id % kChunk].emplace(std::move(value));
    size_.store(id + 1, std::memory_order_relaxed);
    return static_cast<uint32_t>(id);
  }

  std::array<Shard, kShards> shards_;
  Mutex growth_;
  std::array<std::unique_ptr<Slot[]>, kMaxChunks> owned_ TM_GUARDED_BY(growth_);
  std::array<std::atomic<Slot*>, kMaxChunks> chunks_ = {};
  std::atomic<size_t> size_ = 0;
};

}  // namespace tidemark::explore

#endif  // TIDEMARK_VERIFICATION_EXPLORE_INTERN_H_
