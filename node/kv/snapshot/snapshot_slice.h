// Collects one batch of snapshot parts, up to a given size.
#ifndef TIDEMARK_NODE_KV_SNAPSHOT_SNAPSHOT_SLICE_H_
#define TIDEMARK_NODE_KV_SNAPSHOT_SNAPSHOT_SLICE_H_

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "node/kv/snapshot/state_part.h"

namespace tidemark::kv {

class Slice {
 public:
  // Collects snapshot parts in `parts` until they total `bytes` bytes. One part is always accepted,
  // even if `bytes` is 0.
  Slice(size_t bytes, std::vector<StatePart>* parts)
      : left_(bytes > 0 ? bytes : 1), parts_(parts) {}

  bool full() const { return left_ == 0; }
  // `bytes` is the approximate size of `part`. The last part may exceed the space that is left.
  void Add(StatePart part, size_t bytes) {
    left_ -= std::min(bytes, left_);
    parts_->push_back(std::move(part));
  }

 private:
  size_t left_;
  std::vector<StatePart>* parts_;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_SNAPSHOT_SNAPSHOT_SLICE_H_
