// Decides when a cluster without a data limit needs one, because its nodes would run out of memory
// together. The limit goes through the log: a node that refused writes by itself could refuse a
// retry whose first copy commits.
#ifndef TIDEMARK_NODE_NET_MEMORY_GUARD_H_
#define TIDEMARK_NODE_NET_MEMORY_GUARD_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "common/base/time.h"

namespace tidemark::net {

// Returns how much data a node can hold in `memory` bytes, if it still has to take snapshots, to
// receive them, and to restart.
uint64_t DataCapacity(uint64_t memory, bool snapshots_in_memory);

class MemoryGuard {
 public:
  struct Usage {
    uint64_t data_bytes = 0;
    uint64_t max_data_bytes = 0;  // zero: there is no limit
    bool is_current = false;      // the node has applied an entry of the present term
  };

  // `capacity` is called again while the data grows, because a container can be resized.
  explicit MemoryGuard(std::function<uint64_t()> capacity)
      : find_capacity_(std::move(capacity)), capacity_(find_capacity_()) {}

  // Returns whether the data has no limit, is growing, and has nearly reached capacity().
  bool NeedsLimit(Time now, const Usage& usage);
  uint64_t capacity() const { return capacity_; }

 private:
  const std::function<uint64_t()> find_capacity_;
  uint64_t capacity_;
  Time find_again_at_;
  std::optional<uint64_t> lowest_;  // size of the data since the node is current and has no limit
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_MEMORY_GUARD_H_
