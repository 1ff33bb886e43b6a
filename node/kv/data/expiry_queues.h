// The expiry queues: items with a TTL, in the order in which clock ticks process them.
#ifndef TIDEMARK_NODE_KV_DATA_EXPIRY_QUEUES_H_
#define TIDEMARK_NODE_KV_DATA_EXPIRY_QUEUES_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>

#include "node/kv/data/item.h"
#include "node/kv/data/pooled_set.h"
#include "node/kv/data/sort_key.h"
#include "node/kv/snapshot/run_both.h"

namespace tidemark::kv {

class ExpiryQueues {
 public:
  // An item's position in an expiry queue. Positions are ordered by `rank`, which is the item's
  // deadline, or its mod_index if it has no deadline yet. Ties are ordered by key.
  //
  // Searching a queue is slow: a thousand items can share a deadline, and each comparison of their
  // keys is likely to miss the cache. So this class avoids searches where it can.
  struct QueuePosition {
    uint64_t rank;
    // Mutable, so that the item can be moved in memory without being reinserted into the queue.
    mutable const Item* item;
    bool operator<(const QueuePosition& other) const {
      if (rank != other.rank) return rank < other.rank;
      return item != other.item && StrictKeyLess(item->key(), other.item->key());
    }
  };

  // `node_pool` must outlive this object.
  explicit ExpiryQueues(BlockPool* node_pool)
      : queues_{NewPooledSet<QueuePosition>(node_pool, std::less<>()),
                NewPooledSet<QueuePosition>(node_pool, std::less<>())} {}

  // Adds `item` to its expiry queue. The item must not change until it is removed. REQUIRES:
  // item.expires().
  void Add(const Item& item);
  void Remove(const Item& item);
  // Returns the address of the queue's pointer to `item`, or null if `item` is not queued. The
  // result is valid until the queue changes.
  const Item** FindItemSlot(const Item& item);
  // Replaces the contents of a queue with `positions`, and sorts `positions` as a side effect.
  // Several times faster than calling Add for each item.
  void Assign(ExpiryQueue queue_id, std::span<QueuePosition> positions, RunBoth run_both);

  // Returns the item after `previous` in the queue (the first item if `previous` is null), or null
  // at the end.
  const Item* NextAfter(ExpiryQueue queue_id, const Item* previous) const {
    const Queue& queue = *queues_[static_cast<size_t>(queue_id)];
    const auto it = previous == nullptr ? queue.begin() : queue.upper_bound(PositionOf(*previous));
    return it == queue.end() ? nullptr : it->item;
  }
  // Whether `a` comes before `b` in their expiry queue. Both must belong to the same queue.
  static bool ComesBefore(const Item& a, const Item& b) { return PositionOf(a) < PositionOf(b); }

  static QueuePosition PositionOf(const Item& item) {
    const KeyVersion version = item.version();
    return {version.deadline_ms != 0 ? version.deadline_ms : version.mod_index, &item};
  }
  static ExpiryQueue QueueIdFor(const Item& item) {
    return item.version().deadline_ms != 0 ? ExpiryQueue::kHasDeadline
                                           : ExpiryQueue::kAwaitingDeadline;
  }

 private:
  using Queue = PooledSet<QueuePosition, std::less<>>;

  Queue& QueueOf(const Item& item) { return *queues_[static_cast<size_t>(QueueIdFor(item))]; }

  std::array<Queue*, 2> queues_;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_DATA_EXPIRY_QUEUES_H_
