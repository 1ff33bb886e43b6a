// The memory of a state's items, with the indexes that order them. The indexes do not shrink
// by themselves. So after many deletions all keys move to the indexes of a new region, a few at a
// time and in their order, and the old region is freed as a whole.
#ifndef TIDEMARK_NODE_KV_DATA_ARENA_H_
#define TIDEMARK_NODE_KV_DATA_ARENA_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/kv/data/block_pool.h"
#include "node/kv/data/deadlines.h"
#include "node/kv/data/item.h"
#include "node/kv/data/item_pools.h"
#include "node/kv/data/ordered_keys.h"
#include "protocol/query.h"

namespace tidemark::kv {

struct Region {
  explicit Region(bool is_ordered) {
    if (is_ordered) ordered.emplace();
  }
  Deadlines& Expiring() { return deadlines ? *deadlines : deadlines.emplace(&nodes); }

  BlockPool nodes;  // of the queues, which are searched faster if they lie close together
  std::optional<OrderedKeys> ordered;
  std::optional<Deadlines> deadlines;  // made when needed
};

class Arena {
 public:
  // That of a fork has no order of keys, and never moves.
  explicit Arena(bool is_ordered) : region_(std::make_unique<Region>(is_ordered)) {}

  ItemPools& pools() { return pools_; }
  // Where this key is indexed, or is to be.
  Region& Of(std::string_view key) {
    return next_ != nullptr && KeyBefore(key, boundary_) ? *next_ : *region_;
  }

  // These work as in OrderedKeys and Deadlines, for all regions.
  void BeginLoad() { region_->ordered->BeginLoad(); }
  void EndLoad(RunBoth run_both) { region_->ordered->EndLoad(run_both); }
  std::vector<const Item*> Select(const protocol::Scan& scan, size_t max) const;
  KeyCount Count(const protocol::Scan& scan, size_t max) const;
  const Item* After(ExpiryQueue queue, const Item* passed) const;

  // Moves an item that is in the indexes to another pool, and returns it there.
  Item* MoveItem(Item* item, BlockPool* to, BlockPool* from);
  // Changes whenever items have moved.
  uint64_t moves() const { return moves_; }

  // Whether a move to a new region has begun, or is worth its cost with this many keys left.
  bool WantsToReindex(size_t keys) const;
  // Moves the next keys, in less than a millisecond.
  void ReindexSome();

 private:
  // The regions in the order in which `scan` meets them. One of them may be null.
  std::array<const Region*, 2> RegionsFor(const protocol::Scan& scan) const;

  ItemPools pools_;
  std::unique_ptr<Region> region_;
  std::unique_ptr<Region> next_;  // during a move: has all keys before `boundary_`
  std::string boundary_;
  uint64_t moves_ = 0;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_DATA_ARENA_H_
