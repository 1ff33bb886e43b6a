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
    if (is_new) it->second = Append(make());
    return it->second;
  }

  // Returns the value with this number. A thread that got the number from another thread must have
  // synchronised with it.
  const T& operator[](uint32_t id) const {
    return *chunks_[id / kChunkSize].load(std::memory_order_acquire)[id % kChunkSize];
  }

  size_t size() const { return size_.load(std::memory_order_relaxed); }

 private:
  static constexpr size_t kShardCount = 256;
  static constexpr size_t kChunkSize = 4096;
  static constexpr size_t kMaxChunks = 16384;

  struct alignas(64) Shard {
    mutable Mutex mutex;
    absl::flat_hash_map<uint64_t, uint32_t> ids TM_GUARDED_BY(mutex);
  };
  using Slot = std::optional<T>;

  Shard& ShardOf(uint64_t fingerprint) { return shards_[fingerprint >> 56]; }
  const Shard& ShardOf(uint64_t fingerprint) const { return shards_[fingerprint >> 56]; }

  uint32_t Append(T value) {
    MutexLock lock(growth_mutex_);
    const size_t id = size_.load(std::memory_order_relaxed);
    TM_ASSERT(id < kChunkSize * kMaxChunks);
    if (id % kChunkSize == 0) {
      owned_chunks_[id / kChunkSize] = std::make_unique<Slot[]>(kChunkSize);
      chunks_[id / kChunkSize].store(owned_chunks_[id / kChunkSize].get(),
                                     std::memory_order_release);
    }
    owned_chunks_[id / kChunkSize][id % kChunkSize].emplace(std::move(value));
    size_.store(id + 1, std::memory_order_relaxed);
    return static_cast<uint32_t>(id);
  }

  std::array<Shard, kShardCount> shards_;
  Mutex growth_mutex_;
  std::array<std::unique_ptr<Slot[]>, kMaxChunks> owned_chunks_ TM_GUARDED_BY(growth_mutex_);
  std::array<std::atomic<Slot*>, kMaxChunks> chunks_ = {};
  std::atomic<size_t> size_ = 0;
};

}  // namespace tidemark::explore

#endif  // TIDEMARK_VERIFICATION_EXPLORE_INTERN_H_
