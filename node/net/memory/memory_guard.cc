#include "node/net/memory/memory_guard.h"

#include <algorithm>

#include "node/net/memory/memory_reserve.h"

namespace tidemark::net {
namespace {

constexpr uint64_t kLeastKeptReadBytes = uint64_t{4} << 20;
// Stored write outcomes may exceed their memory budget by this much, so that they are dropped in
// batches and not after each write.
constexpr uint64_t kOutcomeSlackBytes = uint64_t{1} << 20;
constexpr uint64_t kDataBytesPerHistoryByte = 8;
// The smallest adjustment of the change history's size limit, except when it falls to its minimum.
// Freeing changes is slow, so the limit falls by at most kMaxHistoryStepsDown such steps at a time.
constexpr uint64_t kHistoryStepBytes = uint64_t{1} << 20;
constexpr uint64_t kMaxHistoryStepsDown = 2;
// While a snapshot is being taken, overwritten values stay in memory. The memory reserved for them
// is the size of the data divided by kBytesPerAside.
constexpr uint64_t kBytesPerAside = 16;
// A follower may store entries faster than it applies them. The memory reserve covers a backlog of
// this size.
constexpr uint64_t kReservedBacklogBytes = uint64_t{8} << 20;
// A short log entry occupies up to this many times its encoded size in memory.
constexpr uint64_t kMemoryPerLogByte = 4;
constexpr Duration kCapacityInterval = Duration::Millis(10'000);

// Returns the peak memory of a state whose items and indexes take `bytes`, including fragmentation
// and the reserve for old values during a snapshot.
uint64_t WithGapsAndAside(uint64_t bytes) {
  return bytes + bytes / kv::kBytesPerGap + bytes / kBytesPerAside;
}

// Returns how many bytes of imaginary data, without overhead, bring `data_bytes` up to `best` / 8.
// They keep the overhead of just a few keys from distorting the capacity estimate.
uint64_t AssumedBytes(uint64_t best, uint64_t data_bytes) {
  return best / 8 - std::min(best / 8, data_bytes);
}

}  // namespace

// A node that receives a snapshot briefly holds two copies of the data. Without a disk, it also
// holds up to three snapshot files in memory.
uint64_t DataCapacity(uint64_t memory, uint64_t extra_message_bytes, bool snapshots_in_memory) {
  return MemoryForData(memory, extra_message_bytes) / (snapshots_in_memory ? 4 : 2);
}

uint64_t DataCapacityOfReplica(uint64_t memory, uint64_t extra_message_bytes) {
  return MemoryForData(memory, extra_message_bytes);
}

// Scales the ideal capacity `best` by the real memory use of two copies of the data. Assumes the
// worst fragmentation for the live copy, because fragmentation can rise even if the data does not
// grow.
uint64_t ActualCapacity(uint64_t best, uint64_t data_bytes, const kv::MemoryUse& memory) {
  const uint64_t assumed = AssumedBytes(best, data_bytes);
  const uint64_t present = memory.present + assumed;
  const uint64_t both = 2 * present + present / kv::kBytesPerGap;
  const uint64_t counted = 2 * (data_bytes + assumed);
  return both <= counted ? best : static_cast<uint64_t>(__uint128_t{best} * counted / both);
}

// Computes the capacity if one copy of the data may use the memory of two (2 * `best`). The
// overhead is the larger of two cases: running (fragmentation, and old values kept during a
// snapshot), and loading a snapshot (sorting the keys).
uint64_t CapacityInPlace(uint64_t best, uint64_t data_bytes, const kv::MemoryUse& memory) {
  const uint64_t assumed = AssumedBytes(best, data_bytes);
  const uint64_t counted = data_bytes + assumed;
  const uint64_t needed = std::max({WithGapsAndAside(std::max(memory.present + assumed, counted)),
                                    memory.present + memory.sorting + assumed, uint64_t{1}});
  return static_cast<uint64_t>(__uint128_t{2} * best * counted / needed);
}

uint64_t KeptReadFloor(const Limits& limits) {
  return std::max<uint64_t>(kLeastKeptReadBytes, 2 * limits.Of(Limit::kAnswer));
}

// Only growing data gets a limit. Replaying the log at startup does not count as growth.
bool MemoryGuard::NeedsLimit(Time now, const Usage& usage) {
  if (std::exchange(limit_, usage.max_data_bytes) != usage.max_data_bytes) {
    lowest_.reset();
    find_again_at_ = now;
  }
  // The results stored for retries reduce the capacity for data only if they cannot be dropped. So
  // leave out the surplus write outcomes, and the read values beyond `kept_read_floor`.
  const uint64_t lowest_reads =
      std::min(usage.kept_read_bytes, usage.kept_read_floor.value_or(UINT64_MAX));
  lasting_outcome_bytes_ =
      usage.outcome_bytes - usage.surplus_outcome_bytes - usage.kept_read_bytes + lowest_reads;
  const uint64_t held = usage.memory.present + lasting_outcome_bytes_;
  if (usage.is_current) lowest_ = std::min(lowest_.value_or(held), held);
  const bool grows = usage.is_current && held > *lowest_ + best_ / 64;
  if (now >= find_again_at_) {
    find_again_at_ = now + kCapacityInterval;
    best_ = find_capacity_();
  }
  // Subtract the stored write outcomes, which each copy of the state contains. Leave at least an
  // eighth for the data, because a data limit would not shrink the outcomes.
  const uint64_t for_data = best_ - std::min(lasting_outcome_bytes_, best_ - best_ / 8);
  capacity_ = ActualCapacity(for_data, usage.data_bytes, usage.memory);
  // Decide whether each member needs only one copy of the data to load a snapshot. If that is
  // unknown, assume two: an unconnected member may run an older release. But if the data is already
  // far too large for two copies, an earlier leader must have found that one is enough.
  in_place_ = usage.all_load_in_place.value_or(usage.data_bytes > capacity_ + capacity_ / 16);
  if (in_place_) capacity_ = CapacityInPlace(for_data, usage.data_bytes, usage.memory);
  const uint64_t margin = capacity_ / 32;
  free_space_ = (capacity_ - std::min(capacity_, usage.data_bytes + margin)) / (in_place_ ? 2 : 1);
  return grows && usage.data_bytes >= capacity_ - margin &&
         (limit_ == 0 || limit_ > capacity_ + margin);
}

// Normally the new limit is at least the data's current size, even above the capacity. But if the
// current limit is already near or below the ideal capacity, the overhead per byte has grown and
// may keep growing. Then the limit drops to the real capacity.
std::optional<uint64_t> MemoryGuard::Limit(const Usage& usage, uint64_t unapplied_bytes) const {
  const uint64_t present = usage.max_data_bytes;
  const uint64_t best = in_place_ ? CapacityInPlace(best_, 0, {}) : best_;
  if (present != 0 && present <= best + best / 8) return capacity_;
  const uint64_t limit = std::max(capacity_, usage.data_bytes + unapplied_bytes);
  if (present != 0 && present <= limit + limit / 32) return std::nullopt;
  return limit;
}

uint64_t MemoryGuard::SpareMemory(const Usage& usage) const {
  const uint64_t taken = WithGapsAndAside(usage.memory.present) +
                         2 * (usage.outcome_bytes + usage.extra_history_bytes);
  return 2 * best_ - std::min(2 * best_, taken);
}

// Gives clients at most three quarters of the spare memory, because the data can grow while
// connections close, and buffers have overhead. The last quarter also absorbs temporary memory use,
// which keeps the result steady. A snapshot being loaded counts twice, so that connections close
// before the load needs their memory.
uint64_t MemoryGuard::MemoryForClients(const Usage& usage, uint64_t loading_bytes) const {
  const auto beyond = [](uint64_t bytes, uint64_t bound) { return bytes - std::min(bytes, bound); };
  const uint64_t temporary = 2 * loading_bytes +
                             beyond(usage.memory.aside, usage.memory.present / kBytesPerAside) +
                             kMemoryPerLogByte * beyond(usage.backlog_bytes, kReservedBacklogBytes);
  const uint64_t spare = SpareMemory(usage);
  return std::min(spare / 4 * 3, beyond(spare, temporary));
}

// Returns true if the unapplied entries, or the old values kept during a snapshot (`aside`), exceed
// their reserve plus the spare memory. Overwrites can cause that once the data fills about half of
// the memory. Deletions alone cannot while the data fits, because each adds at least its old
// value's size to SpareMemory.
bool MemoryGuard::NeedsBackpressure(const Usage& usage) const {
  if (usage.backlog_bytes > kReservedBacklogBytes + SpareMemory(usage) / kMemoryPerLogByte)
    return true;
  return usage.takes_snapshot &&
         usage.memory.aside > usage.memory.present / kBytesPerAside + SpareMemory(usage);
}

// Sets a limit once the read results stored for retries exceed their minimum plus half of the free
// `free_space`: small values use up to twice their counted size. For hysteresis, the limit is lower
// than that, and is removed only when it could be doubled.
std::optional<uint64_t> MemoryGuard::LimitForKeptReads(const Usage& usage) const {
  if (!usage.is_current || !usage.kept_read_floor) return std::nullopt;
  const uint64_t floor = *usage.kept_read_floor;
  const uint64_t left = free_space_ - std::min(free_space_, usage.surplus_outcome_bytes);
  const uint64_t free_space = left < floor ? 0 : left;
  const uint64_t limit = floor + free_space / 4;
  if (usage.kept_read_bytes > floor + free_space / 2) return limit;
  if (usage.max_kept_read_bytes != 0 && usage.max_kept_read_bytes <= limit / 2) return 0;
  return std::nullopt;
}

// Write outcomes stored for retries may use all of the free `free_space_`, because they matter more
// than stored read results. Once they exceed it, they are cut to half of it.
uint64_t MemoryGuard::OutcomeBytesToDrop(const Usage& usage) const {
  const uint64_t allowed = free_space_ + std::min(kOutcomeSlackBytes, best_ / 64);
  if (!usage.is_current || usage.surplus_outcome_bytes <= allowed) return 0;
  return usage.surplus_outcome_bytes - free_space_ / 2;
}

// Aims for an eighth of the data's size, and at least `least` bytes. Beyond `least`, the history
// may take half of what the results stored for retries leave of `free_space_`.
//
// Small changes take several times their counted size. That is safe because `free_space_` is only
// half of the free memory. The other half is unused, or reserved for a second copy of the state,
// which has no history.
std::optional<uint64_t> MemoryGuard::HistoryBytes(const Usage& usage, uint64_t least,
                                                  uint64_t present) const {
  const uint64_t taken = 2 * (usage.outcome_bytes - lasting_outcome_bytes_);
  const uint64_t free = free_space_ - std::min(free_space_, taken);
  const uint64_t wanted =
      std::clamp(usage.data_bytes / kDataBytesPerHistoryByte, least, least + free / 2);
  if (wanted >= present + kHistoryStepBytes) return wanted;
  if (wanted + kHistoryStepBytes > present && (wanted > least || wanted >= present)) {
    return std::nullopt;
  }
  return present - std::min(present - wanted, kMaxHistoryStepsDown * kHistoryStepBytes);
}

}  // namespace tidemark::net
