// An Arena owns the memory of the stored items and their sorted indexes. An index keeps part of its
// memory when keys are deleted. So after many deletions, the keys are moved a few at a time into
// new indexes (a new IndexRegion), and the old IndexRegion is freed.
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

struct IndexRegion {
  explicit IndexRegion(bool is_ordered) {
    if (is_ordered) ordered_keys.emplace();
  }
  ExpiryQueues& EnsureExpiryQueues() {
    return expiry_queues ? *expiry_queues : expiry_queues.emplace(&queue_node_pool);
  }

  // Memory for the expiry queues' nodes; keeping them adjacent speeds up searches.
  BlockPool queue_node_pool;
  std::optional<OrderedKeys> ordered_keys;
  std::optional<ExpiryQueues> expiry_queues;  // created on first use
};

class Arena {
 public:
  // `is_ordered` is false for a copy-on-write fork, which keeps no sorted index and never moves
  // items.
  explicit Arena(bool is_ordered) : region_(std::make_unique<IndexRegion>(is_ordered)) {}

  ItemPools& pools() { return pools_; }
  // Returns the region whose indexes contain `key`, or would contain it.
  IndexRegion& RegionForKey(std::string_view key) {
    return new_region_ != nullptr && StrictKeyLess(key, reindex_boundary_key_) ? *new_region_
                                                                               : *region_;
  }

  // These forward to the functions of the same names in each region's OrderedKeys or ExpiryQueues.
  void BeginLoad() { region_->ordered_keys->BeginLoad(); }
  void EndLoad(RunBoth run_both) { region_->ordered_keys->EndLoad(run_both); }
  std::vector<const Item*> Select(const protocol::Scan& scan, size_t max_items) const;
  KeyCount CountKeys(const protocol::Scan& scan, size_t max_items) const;
  const Item* NextExpiring(ExpiryQueue queue, const Item* previous) const;

  // Moves `item` to another pool, updates the indexes, and returns the item's address there.
  Item* MoveItem(Item* item, BlockPool* to, BlockPool* from);
  // Counts item moves, so that callers can detect stale pointers.
  uint64_t move_count() const { return move_count_; }

  // Whether the indexes are being rebuilt, or are worth rebuilding now that `key_count` keys
  // remain.
  bool ShouldReindex(size_t key_count) const;
  // Moves the next batch of keys to the new indexes, in less than a millisecond.
  void ReindexStep();

 private:
  // Returns the regions in the order in which `scan` visits them. One may be null.
  std::array<const IndexRegion*, 2> RegionsInScanOrder(const protocol::Scan& scan) const;

  ItemPools pools_;
  std::unique_ptr<IndexRegion> region_;
  // During reindexing, holds the keys before `reindex_boundary_key_`.
  std::unique_ptr<IndexRegion> new_region_;
  std::string reindex_boundary_key_;
  uint64_t move_count_ = 0;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_DATA_ARENA_H_
