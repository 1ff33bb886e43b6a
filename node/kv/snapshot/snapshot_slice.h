// Collects one batch of snapshot parts, up to a given size.
#ifndef TIDEMARK_NODE_KV_SNAPSHOT_SNAPSHOT_SLICE_H_
#define TIDEMARK_NODE_KV_SNAPSHOT_SNAPSHOT_SLICE_H_

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "node/kv/snapshot/state_part.h"

namespace tidemark::kv {

class SnapshotSlice {
 public:
  // Collects snapshot parts in `parts` until they total `bytes` bytes. One part is always accepted,
  // even if `bytes` is 0.
  SnapshotSlice(size_t bytes, std::vector<StatePart>* parts)
      : remaining_bytes_(bytes > 0 ? bytes : 1), parts_(parts) {}

  bool is_full() const { return remaining_bytes_ == 0; }
  // `bytes` is the approximate size of `part`. The last part may exceed the space that is left.
  void AddPart(StatePart part, size_t bytes) {
    remaining_bytes_ -= std::min(bytes, remaining_bytes_);
    parts_->push_back(std::move(part));
  }

 private:
  size_t remaining_bytes_;
  std::vector<StatePart>* parts_;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_SNAPSHOT_SNAPSHOT_SLICE_H_
