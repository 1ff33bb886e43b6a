#include "node/memory/memory_guard.h"

#include <algorithm>

#include "node/memory/memory_reserve.h"

namespace tidemark::net {
namespace {

constexpr uint64_t kMinKeptReadBytes = uint64_t{4} << 20;
// Stored write outcomes may exceed their memory budget by this much, so that they are dropped in
// batches and not after each write.
constexpr uint64_t kOutcomeSlackBytes = uint64_t{1} << 20;
constexpr uint64_t kDataBytesPerHistoryByte = 8;
// The smallest adjustment of the change history's size limit, except when it falls to its minimum.
// Freeing changes is slow, so the limit falls by at most kMaxHistoryStepsDown such steps at a time.
constexpr uint64_t kHistoryStepBytes = uint64_t{1} << 20;
constexpr uint64_t kMaxHistoryStepsDown = 2;
// While a snapshot is being taken, overwritten values stay in memory. The memory reserved for them
// is the size of the data divided by kDataBytesPerPinnedByte.
constexpr uint64_t kDataBytesPerPinnedByte = 16;
// A follower may store entries faster than it applies them. The memory reserve covers a backlog of
// this size.
constexpr uint64_t kReservedBacklogBytes = uint64_t{8} << 20;
// A short log entry occupies up to this many times its encoded size in memory.
constexpr uint64_t kMemoryPerLogByte = 4;
constexpr Duration kCapacityRefreshInterval = Duration::Millis(10'000);

// Returns the peak memory of a state whose items and indexes take `bytes`, including fragmentation
// and the reserve for old values during a snapshot.
uint64_t PeakMemoryBytes(uint64_t bytes) {
  return bytes + bytes / kv::kFragmentationDivisor + bytes / kDataBytesPerPinnedByte;
}

// Returns how many bytes of imaginary data, without overhead, bring `data_bytes` up to
// `ideal_capacity` / 8. They keep the overhead of just a few keys from distorting the capacity
// estimate.
uint64_t PaddingBytes(uint64_t ideal_capacity, uint64_t data_bytes) {
  return ideal_capacity / 8 - std::min(ideal_capacity / 8, data_bytes);
}

}  // namespace

// A node that receives a snapshot briefly holds two copies of the data. Without a disk, it also
// holds up to three snapshot files in memory.
uint64_t DataCapacity(uint64_t memory, uint64_t extra_message_bytes, bool snapshots_in_memory) {
  return MemoryForData(memory, extra_message_bytes) / (snapshots_in_memory ? 4 : 2);
}

uint64_t ReplicaDataCapacity(uint64_t memory, uint64_t extra_message_bytes) {
  return MemoryForData(memory, extra_message_bytes);
}

// Scales `ideal_capacity` by the real memory use of two copies of the data.
// Assumes the worst fragmentation for the live copy, because fragmentation can rise even if the
// data does not grow.
uint64_t ActualCapacity(uint64_t ideal_capacity, uint64_t data_bytes, const kv::MemoryUse& memory) {
  const uint64_t padding_bytes = PaddingBytes(ideal_capacity, data_bytes);
  const uint64_t one_copy_bytes = memory.live_bytes + padding_bytes;
  const uint64_t two_copies_bytes = 2 * one_copy_bytes + one_copy_bytes / kv::kFragmentationDivisor;
  const uint64_t nominal_bytes = 2 * (data_bytes + padding_bytes);
  return two_copies_bytes <= nominal_bytes
             ? ideal_capacity
             : static_cast<uint64_t>(__uint128_t{ideal_capacity} * nominal_bytes /
                                     two_copies_bytes);
}

// Computes the capacity if one copy of the data may use the memory of two (2 * `ideal_capacity`).
// The overhead is the larger of two cases: running (fragmentation, and old values kept during a
// snapshot), and loading a snapshot (sorting the keys).
uint64_t CapacityForInPlaceLoad(uint64_t ideal_capacity, uint64_t data_bytes,
                                const kv::MemoryUse& memory) {
  const uint64_t padding_bytes = PaddingBytes(ideal_capacity, data_bytes);
  const uint64_t nominal_bytes = data_bytes + padding_bytes;
  const uint64_t needed_bytes =
      std::max({PeakMemoryBytes(std::max(memory.live_bytes + padding_bytes, nominal_bytes)),
                memory.live_bytes + memory.sorting_bytes + padding_bytes, uint64_t{1}});
  return static_cast<uint64_t>(__uint128_t{2} * ideal_capacity * nominal_bytes / needed_bytes);
}

uint64_t MinKeptReadBytes(const Limits& limits) {
  return std::max<uint64_t>(kMinKeptReadBytes, 2 * limits.BytesFor(Limit::kAnswer));
}

// Only growing data gets a limit. Replaying the log at startup does not count as growth.
bool MemoryGuard::UpdateAndCheckLimit(Time now, const Usage& usage) {
  if (std::exchange(last_data_limit_, usage.max_data_bytes) != usage.max_data_bytes) {
    min_used_bytes_.reset();
    recompute_at_ = now;
  }
  // The results stored for retries reduce the capacity for data only if they cannot be dropped. So
  // leave out the evictable write outcomes, and the read values beyond `min_kept_read_bytes`.
  const uint64_t min_read_bytes =
      std::min(usage.kept_read_bytes, usage.min_kept_read_bytes.value_or(UINT64_MAX));
  unevictable_outcome_bytes_ =
      usage.outcome_bytes - usage.evictable_outcome_bytes - usage.kept_read_bytes + min_read_bytes;
  const uint64_t used_bytes = usage.memory.live_bytes + unevictable_outcome_bytes_;
  if (usage.has_applied_current_term) {
    min_used_bytes_ = std::min(min_used_bytes_.value_or(used_bytes), used_bytes);
  }
  const bool is_growing =
      usage.has_applied_current_term && used_bytes > *min_used_bytes_ + ideal_capacity_ / 64;
  if (now >= recompute_at_) {
    recompute_at_ = now + kCapacityRefreshInterval;
    ideal_capacity_ = compute_capacity_();
  }
  // Subtract the stored write outcomes, which each copy of the state contains. Leave at least an
  // eighth for the data, because a data limit would not shrink the outcomes.
  const uint64_t data_budget =
      ideal_capacity_ - std::min(unevictable_outcome_bytes_, ideal_capacity_ - ideal_capacity_ / 8);
  capacity_ = ActualCapacity(data_budget, usage.data_bytes, usage.memory);
  // Decide whether each member needs only one copy of the data to load a snapshot. If that is
  // unknown, assume two: an unconnected member may run an older release. But if the data is already
  // far too large for two copies, an earlier leader must have found that one is enough.
  assumes_single_copy_ =
      usage.all_load_in_place.value_or(usage.data_bytes > capacity_ + capacity_ / 16);
  if (assumes_single_copy_) {
    capacity_ = CapacityForInPlaceLoad(data_budget, usage.data_bytes, usage.memory);
  }
  const uint64_t margin_bytes = capacity_ / 32;
  headroom_bytes_ = (capacity_ - std::min(capacity_, usage.data_bytes + margin_bytes)) /
                    (assumes_single_copy_ ? 2 : 1);
  return is_growing && usage.data_bytes >= capacity_ - margin_bytes &&
         (last_data_limit_ == 0 || last_data_limit_ > capacity_ + margin_bytes);
}

// Normally the new limit is at least the data's current size, even above the capacity. But if the
// current limit is already near or below the ideal capacity, the overhead per byte has grown and
// may keep growing. Then the limit drops to the real capacity.
std::optional<uint64_t> MemoryGuard::NewDataLimit(const Usage& usage,
                                                  uint64_t unapplied_bytes) const {
  const uint64_t current_limit = usage.max_data_bytes;
  const uint64_t ideal_capacity =
      assumes_single_copy_ ? CapacityForInPlaceLoad(ideal_capacity_, 0, {}) : ideal_capacity_;
  if (current_limit != 0 && current_limit <= ideal_capacity + ideal_capacity / 8) return capacity_;
  const uint64_t limit = std::max(capacity_, usage.data_bytes + unapplied_bytes);
  if (current_limit != 0 && current_limit <= limit + limit / 32) return std::nullopt;
  return limit;
}

uint64_t MemoryGuard::SpareMemory(const Usage& usage) const {
  const uint64_t used_bytes = PeakMemoryBytes(usage.memory.live_bytes) +
                              2 * (usage.outcome_bytes + usage.extra_history_bytes);
  return 2 * ideal_capacity_ - std::min(2 * ideal_capacity_, used_bytes);
}

// Gives clients at most three quarters of the spare memory, because the data can grow while
// connections close, and buffers have overhead. The last quarter also absorbs temporary memory use,
// which keeps the result steady. A snapshot being loaded counts twice, so that connections close
// before the load needs their memory.
uint64_t MemoryGuard::MemoryForClients(const Usage& usage, uint64_t loading_bytes) const {
  const auto excess = [](uint64_t bytes, uint64_t bound) { return bytes - std::min(bytes, bound); };
  const uint64_t temporary_bytes =
      2 * loading_bytes +
      excess(usage.memory.pinned_bytes, usage.memory.live_bytes / kDataBytesPerPinnedByte) +
      kMemoryPerLogByte * excess(usage.backlog_bytes, kReservedBacklogBytes);
  const uint64_t spare_bytes = SpareMemory(usage);
  return std::min(spare_bytes / 4 * 3, excess(spare_bytes, temporary_bytes));
}

// Returns true if the unapplied entries, or the old values kept during a snapshot (`pinned_bytes`),
// exceed their reserve plus the spare memory. Overwrites can cause that once the data fills about
// half of the memory. Deletions alone cannot while the data fits, because each adds at least its
// old value's size to SpareMemory.
bool MemoryGuard::NeedsBackpressure(const Usage& usage) const {
  if (usage.backlog_bytes > kReservedBacklogBytes + SpareMemory(usage) / kMemoryPerLogByte) {
    return true;
  }
  return usage.is_taking_snapshot &&
         usage.memory.pinned_bytes >
             usage.memory.live_bytes / kDataBytesPerPinnedByte + SpareMemory(usage);
}

// Sets a limit once the read results stored for retries exceed their minimum plus half of
// `free_bytes`: small values use up to twice their counted size. For hysteresis, the limit is lower
// than that, and is removed only when it could be doubled.
std::optional<uint64_t> MemoryGuard::NewKeptReadLimit(const Usage& usage) const {
  if (!usage.has_applied_current_term || !usage.min_kept_read_bytes) return std::nullopt;
  const uint64_t min_bytes = *usage.min_kept_read_bytes;
  const uint64_t remaining_bytes =
      headroom_bytes_ - std::min(headroom_bytes_, usage.evictable_outcome_bytes);
  const uint64_t free_bytes = remaining_bytes < min_bytes ? 0 : remaining_bytes;
  const uint64_t limit = min_bytes + free_bytes / 4;
  if (usage.kept_read_bytes > min_bytes + free_bytes / 2) return limit;
  if (usage.max_kept_read_bytes != 0 && usage.max_kept_read_bytes <= limit / 2) return 0;
  return std::nullopt;
}

// Write outcomes stored for retries may use all of `headroom_bytes_`, because they matter more than
// stored read results. Once they exceed it, they are cut to half of it.
uint64_t MemoryGuard::OutcomeBytesToDrop(const Usage& usage) const {
  const uint64_t allowed_bytes =
      headroom_bytes_ + std::min(kOutcomeSlackBytes, ideal_capacity_ / 64);
  if (!usage.has_applied_current_term || usage.evictable_outcome_bytes <= allowed_bytes) return 0;
  return usage.evictable_outcome_bytes - headroom_bytes_ / 2;
}

// Aims for an eighth of the data's size, and at least `min_bytes`. Beyond `min_bytes`, the history
// may take half of what the results stored for retries leave of `headroom_bytes_`.
//
// Small changes take several times their counted size. That is safe because `headroom_bytes_` is
// only half of the free memory. The other half is unused, or reserved for a second copy of the
// state, which has no history.
std::optional<uint64_t> MemoryGuard::NewHistoryLimit(const Usage& usage, uint64_t min_bytes,
                                                     uint64_t current_limit) const {
  const uint64_t used_bytes = 2 * (usage.outcome_bytes - unevictable_outcome_bytes_);
  const uint64_t free_bytes = headroom_bytes_ - std::min(headroom_bytes_, used_bytes);
  const uint64_t target_bytes = std::clamp(usage.data_bytes / kDataBytesPerHistoryByte, min_bytes,
                                           min_bytes + free_bytes / 2);
  if (target_bytes >= current_limit + kHistoryStepBytes) return target_bytes;
  if (target_bytes + kHistoryStepBytes > current_limit &&
      (target_bytes > min_bytes || target_bytes >= current_limit)) {
    return std::nullopt;
  }
  return current_limit -
         std::min(current_limit - target_bytes, kMaxHistoryStepsDown * kHistoryStepBytes);
}

}  // namespace tidemark::net
