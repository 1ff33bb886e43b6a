// An index of items sorted by key (protocol/key_order.h), for scans. A write searches it only to
// create or delete a key. An item that moves in memory is updated in O(1) through its handle.
//
// The index is a tree of sorted arrays. Each entry caches a few bytes of its key, so that most
// comparisons avoid a cache miss on the item. The cached bytes start after the array's common key
// prefix, because an application's keys often share one.
#ifndef TIDEMARK_NODE_KV_DATA_ORDERED_KEYS_H_
#define TIDEMARK_NODE_KV_DATA_ORDERED_KEYS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/kv/data/item.h"
#include "node/kv/data/sort_key.h"
#include "node/kv/snapshot/run_both.h"
#include "protocol/query.h"

namespace tidemark::kv {

class OrderedKeys {
 public:
  OrderedKeys() = default;
  OrderedKeys(const OrderedKeys&) = delete;
  OrderedKeys& operator=(const OrderedKeys&) = delete;

  // Inserts `item` and assigns its handle. REQUIRES: its key is not in the index.
  void Add(Item* item);
  // Replaces `old_item` by `item`, which has the same key.
  void Replace(const Item& old_item, Item* item);
  void Remove(const Item& item);

  // Begins a bulk load. EndLoad sorts all items at once, which is several times as fast. Until
  // then, searches are not allowed. REQUIRES: nothing was added before.
  void BeginLoad() { is_loading_ = true; }
  // Allocates a handle for an item that will be constructed at `item`. The caller must store the
  // handle in it.
  uint32_t AllocateHandle(Item* item);
  void EndLoad(RunBoth run_both);

  // The peak number of items. The memory for their handles is never released.
  size_t peak_size() const { return handle_slots_.size(); }
  // Returns the item with the lowest key, or nullptr if the index is empty.
  Item* First() const;
  // Appends the items that `scan` selects to `items`, in scan order, until `items` has `max_items`
  // elements.
  void Select(const protocol::Scan& scan, size_t max_items, std::vector<const Item*>* items) const;
  // Adds the number of items that `scan` selects to `key_count`, up to a total of `max_items`,
  // without reading the items.
  void CountKeys(const protocol::Scan& scan, size_t max_items, KeyCount* key_count) const;

 private:
  struct Leaf {
    std::vector<SortKey> entries;  // never empty
    std::string prefix;            // the common key prefix, which the entries omit
  };
  // A position in the key order: just before `key`, just after it, or after all keys with that
  // prefix.
  struct Bound {
    enum class Kind { kBefore, kAfter, kAfterPrefix };
    bool ComesAfter(std::string_view other_key) const;

    std::string_view key;
    Kind kind = Kind::kBefore;
  };
  struct Less {
    using is_transparent = void;
    bool operator()(std::string_view a, std::string_view b) const { return StrictKeyLess(a, b); }
    bool operator()(std::string_view a, const Bound& b) const { return b.ComesAfter(a); }
  };
  // Maps a separator key to each leaf. The separator is at most the leaf's first key, and above all
  // keys of earlier leaves.
  using Leaves = std::map<std::string, Leaf, Less>;
  struct Position {
    Leaves::const_iterator leaf;
    size_t index = 0;  // an index into `leaf`; 0 if `leaf` is the end iterator
    bool operator==(const Position&) const = default;
  };

  union HandleSlot {
    Item* item;
    uint32_t next_free;
  };
  static constexpr uint32_t kNoHandle = UINT32_MAX;

  Item* ItemOf(const SortKey& entry) const { return handle_slots_[entry.handle].item; }
  std::string_view KeyOf(const SortKey& entry) const { return ItemOf(entry)->key(); }
  // Prefetches the items that a loop now at `entries[index]` will soon read. Cache misses would
  // otherwise take half of the startup time.
  void Prefetch(std::span<const SortKey> entries, size_t index) const;

  void InsertIntoLeaf(const Item& item);
  void EraseFromLeaf(const Item& item);
  void MergeWithNextIfSmall(Leaves::iterator leaf);
  // Moves the upper half of `leaf` into a new leaf, and returns the new leaf.
  Leaves::iterator SplitLeaf(Leaves::iterator leaf);
  // Recomputes the common key prefix of `leaf`. Rebuilds the entries' cached key bytes if the
  // prefix has changed or if `was_merged`.
  void UpdatePrefix(Leaf* leaf, bool was_merged = false) const;
  // Returns a prefix that all or nearly all keys share.
  std::string_view EstimateCommonPrefix(const std::vector<bool>& is_free) const;
  // Sorts entries whose keys are equal before byte `key_offset`. Each entry must hold its key's
  // bytes from that offset on.
  void SortEntries(std::span<SortKey> entries, size_t key_offset, RunBoth run_both) const;

  // How many entries of `leaf` come before `bound`.
  size_t LowerBoundInLeaf(const Leaf& leaf, const Bound& bound) const;
  Position Seek(const Bound& bound) const;
  std::pair<Position, Position> RangeOf(const protocol::Scan& scan) const;
  // Calls `visit` for at most `max_items` entries that `scan` selects. Returns whether more follow.
  template <typename Visit>
  bool ForEachSelected(const protocol::Scan& scan, size_t max_items, const Visit& visit) const;

  std::deque<HandleSlot> handle_slots_;  // indexed by handle
  uint32_t first_free_handle_ = kNoHandle;
  Leaves leaves_;
  bool is_loading_ = false;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_DATA_ORDERED_KEYS_H_
