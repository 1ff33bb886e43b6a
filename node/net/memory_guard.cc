#include "node/net/memory_guard.h"

#include <algorithm>

#include "node/net/memory_reserve.h"

namespace tidemark::net {
namespace {

constexpr uint64_t kLeastKeptReadBytes = uint64_t{4} << 20;
// How far stored write outcomes may exceed the memory available to them, so that a full node drops
// them in batches and not after each write.
constexpr uint64_t kOutcomeSlackBytes = uint64_t{1} << 20;
constexpr uint64_t kDataBytesPerHistoryByte = 8;
// The change history's size limit changes by at least kHistoryStepBytes at a time, unless a smaller
// change takes the limit to its minimum. Freeing stored changes is slow, so the limit falls by at
// most kMaxHistoryStepsDown * kHistoryStepBytes at a time.
constexpr uint64_t kHistoryStepBytes = uint64_t{1} << 20;
constexpr uint64_t kMaxHistoryStepsDown = 2;
// While a snapshot is being taken, overwritten values stay in memory. The memory reserved for them
// is the size of the data divided by kBytesPerAside.
constexpr uint64_t kBytesPerAside = 16;
// A follower may store entries faster than it applies them. The reserve has room for this backlog.
constexpr uint64_t kReservedBacklogBytes = uint64_t{8} << 20;
// A short entry takes up to this many times its size in memory.
constexpr uint64_t kMemoryPerLogByte = 4;
constexpr Duration kCapacityInterval = Duration::Millis(10'000);

// Returns the peak memory of a state whose items and indexes take `bytes`, including fragmentation
// and the reserve for old values during a snapshot.
uint64_t WithGapsAndAside(uint64_t bytes) {
  return bytes + bytes / kv::kBytesPerGap + bytes / kBytesPerAside;
}

// The guard estimates the capacity from the memory overhead of the current data. With only a few
// keys, that overhead is misleading. So the guard pretends that there are at least `best` / 8 bytes
// of data, and that the added bytes have no overhead. Returns the number of added bytes.
uint64_t AssumedBytes(uint64_t best, uint64_t data_bytes) {
  return best / 8 - std::min(best / 8, data_bytes);
}

}  // namespace

// A node that receives a snapshot has two states for a moment. Without a disk, it also has the
// files of up to three snapshots.
uint64_t DataCapacity(uint64_t memory, uint64_t extra_message_bytes, bool snapshots_in_memory) {
  return MemoryForData(memory, extra_message_bytes) / (snapshots_in_memory ? 4 : 2);
}

uint64_t DataCapacityOfReplica(uint64_t memory, uint64_t extra_message_bytes) {
  return MemoryForData(memory, extra_message_bytes);
}

// `best` assumes two states that take just what the data counts. But the first has gaps too.
// Gaps count with their bound, because they can appear while the data does not grow.
uint64_t ActualCapacity(uint64_t best, uint64_t data_bytes, const kv::MemoryUse& memory) {
  const uint64_t assumed = AssumedBytes(best, data_bytes);
  const uint64_t present = memory.present + assumed;
  const uint64_t both = 2 * present + present / kv::kBytesPerGap;
  const uint64_t counted = 2 * (data_bytes + assumed);
  return both <= counted ? best : static_cast<uint64_t>(__uint128_t{best} * counted / both);
}

// `best` assumes two copies of the data, so a single copy may use 2 * `best` bytes. That copy must
// fit in two situations. A running node needs extra memory for fragmentation, and for old values
// during a snapshot. A node that is loading a snapshot needs extra memory to sort the keys.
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

// What a node replays at its start is no growth. So data that was large already, and stays as it
// is, gets no limit.
bool MemoryGuard::NeedsLimit(Time now, const Usage& usage) {
  if (std::exchange(limit_, usage.max_data_bytes) != usage.max_data_bytes) {
    lowest_.reset();
    find_again_at_ = now;
  }
  // To answer retries, a node stores the outcomes of writes and the values that transactions read.
  // The guard can drop the surplus outcomes, and the read values beyond `kept_read_floor`, to make
  // room for data. So only the rest reduces the capacity for data.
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
  // Each state has the outcomes too. The data keeps a share, because no limit would shrink them.
  const uint64_t for_data = best_ - std::min(lasting_outcome_bytes_, best_ - best_ / 8);
  capacity_ = ActualCapacity(for_data, usage.data_bytes, usage.memory);
  // It may be unknown whether all members can load a snapshot with only one copy of the data in
  // memory. The guard then assumes two copies, because a member that has not connected yet may run
  // an older release. The exception is data that is already far too large for two copies: an
  // earlier leader must have allowed that data because one copy is enough for every member.
  in_place_ = usage.all_load_in_place.value_or(usage.data_bytes > capacity_ + capacity_ / 16);
  if (in_place_) capacity_ = CapacityInPlace(for_data, usage.data_bytes, usage.memory);
  const uint64_t margin = capacity_ / 32;
  room_ = (capacity_ - std::min(capacity_, usage.data_bytes + margin)) / (in_place_ ? 2 : 1);
  return grows && usage.data_bytes >= capacity_ - margin &&
         (limit_ == 0 || limit_ > capacity_ + margin);
}

// Data that is too large already may keep its size. But if its limit would suit other data, it has
// become more wasteful, and could go on with that at the same size.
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

// A quarter of the spare memory stays free, because the data can grow while connections are being
// closed, and buffers take more than they hold. Temporary needs use their own reserves and that
// quarter first, so that the limit is as steady as the data. A loading snapshot counts twice, so
// that connections are closed before the load needs their memory.
uint64_t MemoryGuard::MemoryForClients(const Usage& usage, uint64_t loading_bytes) const {
  const auto beyond = [](uint64_t bytes, uint64_t bound) { return bytes - std::min(bytes, bound); };
  const uint64_t temporary = 2 * loading_bytes +
                             beyond(usage.memory.aside, usage.memory.present / kBytesPerAside) +
                             kMemoryPerLogByte * beyond(usage.backlog_bytes, kReservedBacklogBytes);
  const uint64_t spare = SpareMemory(usage);
  return std::min(spare / 4 * 3, beyond(spare, temporary));
}

// During a snapshot, the old values of overwritten and deleted keys stay in memory (`aside`).
// Overwrites can exceed the limit below once the data takes about half of the memory. Deletions
// alone cannot while the data fits in memory, because each deletion then raises SpareMemory by at
// least the size of the old value.
bool MemoryGuard::NeedsBackpressure(const Usage& usage) const {
  if (usage.backlog_bytes > kReservedBacklogBytes + SpareMemory(usage) / kMemoryPerLogByte)
    return true;
  return usage.takes_snapshot &&
         usage.memory.aside > usage.memory.present / kBytesPerAside + SpareMemory(usage);
}

// Small values take up to twice the memory that is counted for them, so kept reads may fill only
// half of the room. The limit is set below that, and is removed only when it could be twice as
// high, so that it seldom changes.
std::optional<uint64_t> MemoryGuard::LimitForKeptReads(const Usage& usage) const {
  if (!usage.is_current || !usage.kept_read_floor) return std::nullopt;
  const uint64_t floor = *usage.kept_read_floor;
  const uint64_t left = room_ - std::min(room_, usage.surplus_outcome_bytes);
  const uint64_t room = left < floor ? 0 : left;
  const uint64_t limit = floor + room / 4;
  if (usage.kept_read_bytes > floor + room / 2) return limit;
  if (usage.max_kept_read_bytes != 0 && usage.max_kept_read_bytes <= limit / 2) return 0;
  return std::nullopt;
}

// To answer retries, a node stores the outcomes of writes and the values that transactions read.
// Outcomes matter more, so they may use all of `room_`. The read values get only what is left.
uint64_t MemoryGuard::OutcomeBytesToDrop(const Usage& usage) const {
  const uint64_t allowed = room_ + std::min(kOutcomeSlackBytes, best_ / 64);
  if (!usage.is_current || usage.surplus_outcome_bytes <= allowed) return 0;
  return usage.surplus_outcome_bytes - room_ / 2;
}

// The change history should hold an eighth of the data's size, and at least `least` bytes. Growth
// beyond `least` is limited by free memory: twice the size of the droppable results stored for
// retries is subtracted from `room_`, and the history may take half of the rest.
//
// Small changes take several times more memory than is counted for them. This is safe because
// `room_` is only half of the free memory. The other half is either unused or reserved for a second
// copy of the state, which has no history.
std::optional<uint64_t> MemoryGuard::HistoryBytes(const Usage& usage, uint64_t least,
                                                  uint64_t present) const {
  const uint64_t taken = 2 * (usage.outcome_bytes - lasting_outcome_bytes_);
  const uint64_t free = room_ - std::min(room_, taken);
  const uint64_t wanted =
      std::clamp(usage.data_bytes / kDataBytesPerHistoryByte, least, least + free / 2);
  if (wanted >= present + kHistoryStepBytes) return wanted;
  if (wanted + kHistoryStepBytes > present && (wanted > least || wanted >= present)) {
    return std::nullopt;
  }
  return present - std::min(present - wanted, kMaxHistoryStepsDown * kHistoryStepBytes);
}

}  // namespace tidemark::net
