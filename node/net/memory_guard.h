// The memory guard keeps the nodes of a cluster from all running out of memory. It decides when to
// limit the size of the data, or of the results stored to answer retries. The limits go through the
// Raft log, so all nodes apply them alike. If each node decided alone, a node could refuse the
// retry of a write whose first attempt still commits.
#ifndef TIDEMARK_NODE_NET_MEMORY_GUARD_H_
#define TIDEMARK_NODE_NET_MEMORY_GUARD_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "common/base/time.h"
#include "node/kv/data/data.h"
#include "protocol/limits.h"

namespace tidemark::net {

// Returns how much data a node can hold at best in `memory` bytes, if it has to build a second copy
// when it receives a snapshot. For `extra_message_bytes`, see MemoryForData.
uint64_t DataCapacity(uint64_t memory, uint64_t extra_message_bytes, bool snapshots_in_memory);
// Like DataCapacity, but for a read replica. A replica needs memory for only one copy of the data,
// because it can drop the old copy while it loads a new one.
uint64_t DataCapacityOfReplica(uint64_t memory, uint64_t extra_message_bytes);
// Returns what is left of that `best` capacity, given the `memory` that the present data takes.
uint64_t ActualCapacity(uint64_t best, uint64_t data_bytes, const kv::MemoryUse& memory);
// Like ActualCapacity, but for a node that can drop its data before it loads a received snapshot.
uint64_t CapacityInPlace(uint64_t best, uint64_t data_bytes, const kv::MemoryUse& memory);

// Returns how many bytes of kept reads a cluster has however little memory is left, so that a
// retried `take` does not lose its value.
uint64_t KeptReadFloor(const Limits& limits);

class MemoryGuard {
 public:
  struct Usage {
    uint64_t data_bytes = 0;
    kv::MemoryUse memory;
    uint64_t max_data_bytes = 0;       // zero: there is no limit
    bool is_current = false;           // the node has applied an entry of the present term
    uint64_t outcome_bytes = 0;        // of the outcomes that are remembered for clients
    uint64_t kept_read_bytes = 0;      // the part of that which transactions have read
    uint64_t max_kept_read_bytes = 0;  // zero: there is no limit
    // The lowest limit that the kept reads may get. Nullopt if the cluster's level allows none.
    std::optional<uint64_t> kept_read_floor = {};
    // The bytes of write outcomes that the guard may drop. They are included in outcome_bytes, and
    // do not overlap with kept_read_bytes.
    uint64_t surplus_outcome_bytes = 0;
    // Whether all members can load a snapshot without a second copy of the data. Nullopt if
    // unknown.
    std::optional<bool> all_load_in_place = false;
    // How far the change history's size limit has grown beyond its configured value.
    uint64_t extra_history_bytes = 0;
    bool takes_snapshot = false;
    uint64_t backlog_bytes = 0;  // of the entries that are committed, and not applied yet
  };

  // `capacity` returns a DataCapacity. It is called again every ten seconds, because a container
  // can be resized.
  explicit MemoryGuard(std::function<uint64_t()> capacity)
      : find_capacity_(std::move(capacity)), best_(find_capacity_()), capacity_(best_) {}

  // Calls that function again now.
  void UpdateCapacity() { best_ = find_capacity_(); }
  // Returns whether the data is growing and has nearly reached capacity(), with no limit near that.
  bool NeedsLimit(Time now, const Usage& usage);
  // The limit to set then, behind entries of `unapplied_bytes`. Nullopt if the present one is
  // lower.
  std::optional<uint64_t> Limit(const Usage& usage, uint64_t unapplied_bytes) const;
  // The limit that the kept reads need now, if that is not their present one. Zero removes it. Call
  // NeedsLimit first.
  std::optional<uint64_t> LimitForKeptReads(const Usage& usage) const;
  // Returns how many bytes of stored write outcomes must be dropped now. Call NeedsLimit first.
  uint64_t OutcomeBytesToDrop(const Usage& usage) const;
  // Returns the size limit that the change history should get, which is at least `least`. Returns
  // nullopt if the current limit, `present`, should stay. Call NeedsLimit first.
  std::optional<uint64_t> HistoryBytes(const Usage& usage, uint64_t least, uint64_t present) const;
  // Returns the memory available for loading a received snapshot while the current state is still
  // in memory. Call NeedsLimit first.
  uint64_t SpareMemory(const Usage& usage) const;
  // Returns how much memory the clients' connections may use beyond the reserve, while the state
  // of an arriving snapshot takes `loading_bytes`.
  uint64_t MemoryForClients(const Usage& usage, uint64_t loading_bytes = 0) const;
  // Whether writes must wait, because the backlog or the old values that are kept for a snapshot
  // have used up the memory. Both shrink without new entries. Call NeedsLimit first.
  bool NeedsBackpressure(const Usage& usage) const;
  // As of the last NeedsLimit.
  uint64_t capacity() const { return capacity_; }
  // The memory taken by those stored write outcomes that the guard must not drop. NeedsLimit
  // updates this value.
  uint64_t lasting_outcome_bytes() const { return lasting_outcome_bytes_; }

 private:
  const std::function<uint64_t()> find_capacity_;
  uint64_t best_;
  uint64_t capacity_;
  bool in_place_ = false;  // whether capacity_ assumes a single copy of the data
  uint64_t lasting_outcome_bytes_ = 0;
  uint64_t room_ = 0;  // half of the memory that the data leaves free
  Time find_again_at_;
  uint64_t limit_ = 0;
  std::optional<uint64_t> lowest_;  // memory held since the node is current and has `limit_`
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_MEMORY_GUARD_H_
