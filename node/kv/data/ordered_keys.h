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
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/types/span.h"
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
  // Replaces `former` by `item`, which has the same key.
  void Move(const Item& former, Item* item);
  void Remove(const Item& item);

  // Begins a bulk load. EndLoad sorts all items at once, which is several times as fast. Until
  // then, searches are not allowed. REQUIRES: nothing was added before.
  void BeginLoad() { loading_ = true; }
  // Allocates a handle for an item that will be constructed at `item`. The caller must store the
  // handle in it.
  uint32_t Reserve(Item* item);
  void EndLoad(RunBoth run_both);

  // The peak number of items. The memory for their handles is never released.
  size_t max_size() const { return cells_.size(); }
  // Returns the item with the lowest key, or nullptr if the index is empty.
  Item* First() const;
  // Appends the items that `scan` selects to `items`, in scan order, until `items` has `max`
  // elements.
  void Select(const protocol::Scan& scan, size_t max, std::vector<const Item*>* items) const;
  // Adds the number of items that `scan` selects to `counted`, up to a total of `max`, without
  // reading the items.
  void Count(const protocol::Scan& scan, size_t max, KeyCount* counted) const;

 private:
  struct Leaf {
    std::vector<SortKey> entries;  // never empty
    std::string prefix;            // the common key prefix, which the entries omit
  };
  // A position in the key order: just before `key`, just after it, or after all keys with that
  // prefix.
  struct Bound {
    enum class Kind { kBefore, kAfter, kAfterPrefix };
    bool Follows(std::string_view other) const;

    std::string_view key;
    Kind kind = Kind::kBefore;
  };
  struct Less {
    using is_transparent = void;
    bool operator()(std::string_view a, std::string_view b) const { return KeyBefore(a, b); }
    bool operator()(std::string_view a, const Bound& b) const { return b.Follows(a); }
  };
  // Maps a separator key to each leaf. The separator is at most the leaf's first key, and above all
  // keys of earlier leaves.
  using Leaves = std::map<std::string, Leaf, Less>;
  struct Position {
    Leaves::const_iterator leaf;
    size_t at = 0;  // an index into `leaf`; 0 if `leaf` is the end iterator
    bool operator==(const Position&) const = default;
  };

  union Cell {
    Item* item;
    uint32_t next_free;
  };
  static constexpr uint32_t kNoHandle = UINT32_MAX;

  Item* ItemOf(const SortKey& entry) const { return cells_[entry.handle].item; }
  std::string_view KeyOf(const SortKey& entry) const { return ItemOf(entry)->key(); }
  // Prefetches the items that a loop now at `entries[at]` will soon read. Cache misses would
  // otherwise take half of the startup time.
  void Prefetch(absl::Span<const SortKey> entries, size_t at) const;

  void Insert(const Item& item);
  void Erase(const Item& item);
  void MergeWithNextIfSmall(Leaves::iterator leaf);
  // Moves the upper half of `leaf` into a new leaf, and returns the new leaf.
  Leaves::iterator Split(Leaves::iterator leaf);
  // Recomputes the common key prefix of `leaf`. Rebuilds the entries' cached key bytes if the
  // prefix has changed or the leaf was `merged`.
  void UpdatePrefix(Leaf* leaf, bool merged = false) const;
  // Returns a prefix that all or nearly all keys share.
  std::string_view LikelyPrefix(const std::vector<bool>& is_free) const;
  // Sorts entries whose keys are equal before byte `from`. Each entry must hold its key's bytes
  // from that offset on.
  void Sort(absl::Span<SortKey> entries, size_t from, RunBoth run_both) const;

  // How many entries of `leaf` come before `bound`.
  size_t Search(const Leaf& leaf, const Bound& bound) const;
  Position Seek(const Bound& bound) const;
  std::pair<Position, Position> RangeOf(const protocol::Scan& scan) const;
  // Calls `visit` for at most `max` entries that `scan` selects. Returns whether more follow.
  template <typename Visit>
  bool Walk(const protocol::Scan& scan, size_t max, const Visit& visit) const;

  std::deque<Cell> cells_;  // indexed by handle
  uint32_t free_ = kNoHandle;
  Leaves leaves_;
  bool loading_ = false;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_DATA_ORDERED_KEYS_H_
