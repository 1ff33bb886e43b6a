#include "node/net/memory_guard.h"

#include <algorithm>

namespace tidemark::net {
namespace {

// For the log, the history of changes, and requests under way.
constexpr uint64_t kMemoryBesideData = uint64_t{160} << 20;
constexpr Duration kCapacityInterval = Duration::Millis(10'000);

}  // namespace

// A node that receives a snapshot has two states for a moment. Without a disk, it also has the
// files of up to three snapshots.
uint64_t DataCapacity(uint64_t memory, bool snapshots_in_memory) {
  return (memory - std::min(kMemoryBesideData, memory / 3)) / (snapshots_in_memory ? 4 : 2);
}

// What a node replays at its start is no growth. So data that was large already, and stays as it
// is, gets no limit.
bool MemoryGuard::NeedsLimit(Time now, const Usage& usage) {
  if (usage.max_data_bytes != 0) lowest_.reset();
  if (usage.max_data_bytes != 0 || !usage.is_current) return false;
  lowest_ = std::min(lowest_.value_or(usage.data_bytes), usage.data_bytes);
  if (usage.data_bytes <= *lowest_ + capacity_ / 64) return false;
  if (now >= find_again_at_) {
    find_again_at_ = now + kCapacityInterval;
    capacity_ = find_capacity_();
  }
  return usage.data_bytes >= capacity_ - capacity_ / 32;
}

}  // namespace tidemark::net
