// The items of a state in the order of their keys (protocol/key_order.h), for scans. Only creations
// and deletions search it. An item that is moved says so through its handle, in O(1).
#ifndef TIDEMARK_NODE_KV_ORDERED_KEYS_H_
#define TIDEMARK_NODE_KV_ORDERED_KEYS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/types/span.h"
#include "node/kv/item.h"
#include "node/kv/pooled_set.h"
#include "node/kv/run_both.h"
#include "protocol/query.h"

namespace tidemark::kv {

// KeyLess, made strict for texts that are not canonical, which only a faulty peer sends.
bool KeyBefore(std::string_view a, std::string_view b);

class OrderedKeys {
 public:
  // `nodes` must outlive it.
  explicit OrderedKeys(BlockPool* nodes);
  OrderedKeys(const OrderedKeys&) = delete;
  OrderedKeys& operator=(const OrderedKeys&) = delete;

  // Gives `item` a handle. REQUIRES: its key is not here.
  void Add(Item* item);
  // `item` takes the place of `former`, which has the same key.
  void Move(const Item& former, Item* item);
  void Remove(const Item& item);

  // Between these calls the items have no order, so only the three functions above are allowed.
  // They are sorted at the end, which is several times as fast. REQUIRES: nothing was added before.
  void BeginLoad() { loading_ = true; }
  void EndLoad(RunBoth run_both);

  // The item with the lowest key, or nullptr.
  Item* First() const { return tree_.empty() ? nullptr : ItemOf(*tree_.begin()); }
  // Appends the items that `scan` selects, in its direction, until there are `max` in all.
  void Select(const protocol::Scan& scan, size_t max, std::vector<const Item*>* items) const;
  // Counts those items without reading them.
  void Count(const protocol::Scan& scan, size_t max, KeyCount* counted) const;

 private:
  // The first bytes of a key decide most comparisons, which then need not read its item.
  struct Entry {
    uint64_t high = 0;  // zero: these bytes say nothing about this key
    uint32_t low = 0;
    uint32_t handle = 0;
  };
  struct SearchKey {
    Entry bytes;
    std::string_view key;
  };
  struct AfterPrefix {
    std::string_view prefix;
  };
  struct Less {
    using is_transparent = void;
    bool operator()(const Entry& a, const Entry& b) const;
    bool operator()(const Entry& a, const SearchKey& b) const;
    bool operator()(const SearchKey& a, const Entry& b) const;
    bool operator()(const Entry& a, const AfterPrefix& b) const;
    bool operator()(const AfterPrefix& a, const Entry& b) const { return !(*this)(b, a); }
    const OrderedKeys* keys;
  };
  using Tree = PooledSet<Entry, Less>;

  union Cell {
    Item* item;
    uint32_t next_free;
  };
  static constexpr uint32_t kNoHandle = UINT32_MAX;

  // Has the bytes by which `key` is sorted, from byte `from` on.
  static Entry EntryOf(std::string_view key, uint32_t handle, size_t from = 0);
  static SearchKey Seek(std::string_view key) { return {EntryOf(key, 0), key}; }
  Item* ItemOf(const Entry& entry) const { return cells_[entry.handle].item; }
  // For a loop that is at `entries[at]`: fetches the items that it will soon read. They lie
  // anywhere, and waiting for each in turn would take half of the time of a start.
  void Prefetch(absl::Span<const Entry> entries, size_t at) const;
  // Sorts entries whose keys agree before byte `from`, and which have the bytes from there on.
  void Sort(absl::Span<Entry> entries, size_t from, RunBoth run_both) const;
  std::pair<Tree::const_iterator, Tree::const_iterator> RangeOf(const protocol::Scan& scan) const;
  // Calls `visit` with at most `max` entries. Returns whether more follow.
  template <typename Visit>
  bool Walk(const protocol::Scan& scan, size_t max, const Visit& visit) const;

  std::deque<Cell> cells_;  // by handle
  uint32_t free_ = kNoHandle;
  Tree& tree_;
  bool loading_ = false;
  // While sorted entries are appended: the newest. Less then need not read any item.
  uint32_t appended_ = kNoHandle;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_ORDERED_KEYS_H_
