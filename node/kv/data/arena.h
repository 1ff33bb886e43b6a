// An Arena owns the memory of the stored items and their sorted indexes. An index keeps part of its
// memory when keys are deleted. So after many deletions, the keys are moved a few at a time into
// new indexes (a new Region), and the old Region is freed.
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
#include "node/kv/data/expiry_queues.h"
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

  BlockPool nodes;  // memory for the expiry queues' nodes; keeping them adjacent speeds up searches
  std::optional<OrderedKeys> ordered;
  std::optional<Deadlines> deadlines;  // created on first use
};

class Arena {
 public:
  // `is_ordered` is false for a copy-on-write fork, which keeps no sorted index and never moves
  // items.
  explicit Arena(bool is_ordered) : region_(std::make_unique<Region>(is_ordered)) {}

  ItemPools& pools() { return pools_; }
  // Returns the region whose indexes contain `key`, or would contain it.
  Region& Of(std::string_view key) {
    return next_ != nullptr && KeyBefore(key, boundary_) ? *next_ : *region_;
  }

  // These forward to the functions of the same names in each region's OrderedKeys or Deadlines.
  void BeginLoad() { region_->ordered->BeginLoad(); }
  void EndLoad(RunBoth run_both) { region_->ordered->EndLoad(run_both); }
  std::vector<const Item*> Select(const protocol::Scan& scan, size_t max) const;
  KeyCount Count(const protocol::Scan& scan, size_t max) const;
  const Item* After(ExpiryQueue queue, const Item* passed) const;

  // Moves `item` to another pool, updates the indexes, and returns the item's address there.
  Item* MoveItem(Item* item, BlockPool* to, BlockPool* from);
  // Counts item moves, so that callers can detect stale pointers.
  uint64_t moves() const { return moves_; }

  // Whether the indexes are being rebuilt, or are worth rebuilding now that `keys` keys remain.
  bool WantsToReindex(size_t keys) const;
  // Moves the next batch of keys to the new indexes, in less than a millisecond.
  void ReindexSome();

 private:
  // Returns the regions in the order in which `scan` visits them. One may be null.
  std::array<const Region*, 2> RegionsFor(const protocol::Scan& scan) const;

  ItemPools pools_;
  std::unique_ptr<Region> region_;
  std::unique_ptr<Region> next_;  // during reindexing, holds the keys before `boundary_`
  std::string boundary_;
  uint64_t moves_ = 0;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_DATA_ARENA_H_
