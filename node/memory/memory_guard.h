// The memory guard keeps a cluster from running out of memory. It decides when to limit the size of
// the data, or of the results stored to answer retries. The limits go through the Raft log, so all
// nodes agree on them. Otherwise one node could refuse a retried write while the first attempt
// still commits.
#ifndef TIDEMARK_NODE_MEMORY_MEMORY_GUARD_H_
#define TIDEMARK_NODE_MEMORY_MEMORY_GUARD_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "common/base/time.h"
#include "node/kv/data/item_store.h"
#include "protocol/limits.h"

namespace tidemark::net {

// Returns how much data a node can hold at best in `memory` bytes, if it has to build a second copy
// when it receives a snapshot. For `extra_message_bytes`, see MemoryForData.
uint64_t DataCapacity(uint64_t memory, uint64_t extra_message_bytes, bool snapshots_in_memory);
// Like DataCapacity, but for a read replica. A replica needs memory for only one copy of the data,
// because it can drop the old copy while it loads a new one.
uint64_t ReplicaDataCapacity(uint64_t memory, uint64_t extra_message_bytes);
// Scales `ideal_capacity` down by the memory overhead of the current data.
// `data_bytes` is the data's nominal size, and `memory` is its actual memory use.
uint64_t ActualCapacity(uint64_t ideal_capacity, uint64_t data_bytes, const kv::MemoryUse& memory);
// Like ActualCapacity, but for a node that can drop its data before it loads a received snapshot.
uint64_t CapacityForInPlaceLoad(uint64_t ideal_capacity, uint64_t data_bytes,
                                const kv::MemoryUse& memory);

// Returns how many bytes of transactions' read results the cluster stores for retries even when
// memory is short, so that a retried `take` (read and delete) does not lose its value.
uint64_t MinKeptReadBytes(const Limits& limits);

class MemoryGuard {
 public:
  struct Usage {
    uint64_t data_bytes = 0;
    kv::MemoryUse memory;
    uint64_t max_data_bytes = 0;            // zero: there is no limit
    bool has_applied_current_term = false;  // the node has applied an entry of the current term
    uint64_t outcome_bytes = 0;             // write outcomes stored for clients' retries
    // The part of outcome_bytes that holds values read by transactions.
    uint64_t kept_read_bytes = 0;
    uint64_t max_kept_read_bytes = 0;  // zero: there is no limit
    // The lowest allowed limit on kept_read_bytes. Nullopt if the cluster's feature level does not
    // support that limit.
    std::optional<uint64_t> min_kept_read_bytes = {};
    // The part of outcome_bytes that the guard may drop, not counting kept_read_bytes.
    uint64_t evictable_outcome_bytes = 0;
    // Whether all members can load a snapshot without a second copy of the data. Nullopt if
    // unknown.
    std::optional<bool> all_load_in_place = false;
    // How many bytes the guard has added to the configured size limit of the change history (kept
    // for watchers).
    uint64_t extra_history_bytes = 0;
    bool is_taking_snapshot = false;
    uint64_t backlog_bytes = 0;  // size of the committed but unapplied entries
  };

  // `capacity` must return the result of DataCapacity(). The guard calls it again every ten
  // seconds, because a container can be resized.
  explicit MemoryGuard(std::function<uint64_t()> capacity)
      : compute_capacity_(std::move(capacity)),
        ideal_capacity_(compute_capacity_()),
        capacity_(ideal_capacity_) {}

  // Recomputes the capacity at once.
  void UpdateCapacity() { ideal_capacity_ = compute_capacity_(); }
  // Updates capacity(). Returns whether the data is growing and has nearly reached capacity(),
  // while the data limit is unset or too high.
  bool UpdateAndCheckLimit(Time now, const Usage& usage);
  // Returns the data limit to set after UpdateAndCheckLimit() returned true. `unapplied_bytes` is
  // the size of the log entries that will be applied first. Returns nullopt if the current limit
  // should stay.
  std::optional<uint64_t> NewDataLimit(const Usage& usage, uint64_t unapplied_bytes) const;
  // Returns a new limit on the read results stored for retries, or nullopt to keep the current one.
  // Zero removes the limit. Call UpdateAndCheckLimit first.
  std::optional<uint64_t> NewKeptReadLimit(const Usage& usage) const;
  // Returns how many bytes of stored write outcomes must be dropped now. Call UpdateAndCheckLimit
  // first.
  uint64_t OutcomeBytesToDrop(const Usage& usage) const;
  // Returns the size limit that the change history should get, which is at least `min_bytes`.
  // Returns nullopt if `current_limit` should stay. Call UpdateAndCheckLimit first.
  std::optional<uint64_t> NewHistoryLimit(const Usage& usage, uint64_t min_bytes,
                                          uint64_t current_limit) const;
  // Returns the memory available for loading a received snapshot while the current state is still
  // in memory. Call UpdateAndCheckLimit first.
  uint64_t SpareMemory(const Usage& usage) const;
  // Returns how much memory client connections may use beyond their fixed reserve. `loading_bytes`
  // is the memory used so far by a snapshot being loaded.
  uint64_t MemoryForClients(const Usage& usage, uint64_t loading_bytes = 0) const;
  // Returns whether writes must wait, because unapplied entries or the old values kept for a
  // snapshot have used up the memory. Both shrink without new entries. Call UpdateAndCheckLimit
  // first.
  bool NeedsBackpressure(const Usage& usage) const;
  // Returns how many bytes of data the node can safely hold, as of the last UpdateAndCheckLimit()
  // call.
  uint64_t capacity() const { return capacity_; }
  // The memory taken by those stored write outcomes that the guard must not drop.
  // UpdateAndCheckLimit updates this value.
  uint64_t unevictable_outcome_bytes() const { return unevictable_outcome_bytes_; }

 private:
  const std::function<uint64_t()> compute_capacity_;
  uint64_t ideal_capacity_;
  uint64_t capacity_;
  bool assumes_single_copy_ = false;  // whether capacity_ assumes a single copy of the data
  uint64_t unevictable_outcome_bytes_ = 0;
  uint64_t headroom_bytes_ = 0;  // half of the memory that the data leaves free
  Time recompute_at_;
  uint64_t last_data_limit_ = 0;
  // The lowest memory use seen since `last_data_limit_` last changed, counting only times when the
  // node was up to date. Growth is measured from this value.
  std::optional<uint64_t> min_used_bytes_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_MEMORY_MEMORY_GUARD_H_
