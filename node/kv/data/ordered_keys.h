// The items of a state in the order of their keys (protocol/key_order.h), for scans. Only creations
// and deletions search it. An item that is moved says so through its handle, in O(1).
//
// It is a tree of sorted arrays. Items lie all over the memory, so a search that read one for each
// comparison would mostly wait. An entry therefore has a few bytes of its key: those that follow
// the common prefix of its array, because the keys of an application begin alike.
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

  // Gives `item` a handle. REQUIRES: its key is not here.
  void Add(Item* item);
  // `item` takes the place of `former`, which has the same key.
  void Move(const Item& former, Item* item);
  void Remove(const Item& item);

  // Between these calls the items have no order, so only the three functions above are allowed.
  // They are sorted at the end, which is several times as fast. REQUIRES: nothing was added before.
  void BeginLoad() { loading_ = true; }
  // Like Add, for an item that is yet to be built at that address. It must get the returned handle.
  uint32_t Reserve(Item* item);
  void EndLoad(RunBoth run_both);

  // The highest number of items that were here at one time. Their handles keep their memory.
  size_t max_size() const { return cells_.size(); }
  // The item with the lowest key, or nullptr.
  Item* First() const;
  // Appends the items that `scan` selects, in its direction, until there are `max` in all.
  void Select(const protocol::Scan& scan, size_t max, std::vector<const Item*>* items) const;
  // Counts those items without reading them.
  void Count(const protocol::Scan& scan, size_t max, KeyCount* counted) const;

 private:
  struct Leaf {
    std::vector<SortKey> entries;  // never empty
    std::string prefix;            // which their bytes leave out
  };
  // A place between keys: just before `key`, just after it, or after all that begin with it.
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
  // By a separator: no key of a leaf comes before it, and all keys of earlier leaves do.
  using Leaves = std::map<std::string, Leaf, Less>;
  struct Position {
    Leaves::const_iterator leaf;
    size_t at = 0;  // an entry of `leaf`; zero at the end of all leaves
    bool operator==(const Position&) const = default;
  };

  union Cell {
    Item* item;
    uint32_t next_free;
  };
  static constexpr uint32_t kNoHandle = UINT32_MAX;

  Item* ItemOf(const SortKey& entry) const { return cells_[entry.handle].item; }
  std::string_view KeyOf(const SortKey& entry) const { return ItemOf(entry)->key(); }
  // For a loop that is at `entries[at]`: fetches the items that it will soon read. Waiting for each
  // in turn would take half of the time of a start.
  void Prefetch(absl::Span<const SortKey> entries, size_t at) const;

  void Insert(const Item& item);
  void Erase(const Item& item);
  void MergeWithNextIfSmall(Leaves::iterator leaf);
  // Moves the upper half of `leaf` into a new leaf, and returns that.
  Leaves::iterator Split(Leaves::iterator leaf);
  // Gives `leaf` the common prefix of its keys. Its entries must have the bytes after that prefix
  // already, unless the prefix changes or the leaf is `merged`.
  void UpdatePrefix(Leaf* leaf, bool merged = false) const;
  // The prefix that all keys, or nearly all, have.
  std::string_view LikelyPrefix(const std::vector<bool>& is_free) const;
  // Sorts entries whose keys agree before byte `from`, and which have the bytes from there on.
  void Sort(absl::Span<SortKey> entries, size_t from, RunBoth run_both) const;

  // How many entries of `leaf` come before `bound`.
  size_t Search(const Leaf& leaf, const Bound& bound) const;
  Position Seek(const Bound& bound) const;
  std::pair<Position, Position> RangeOf(const protocol::Scan& scan) const;
  // Calls `visit` with at most `max` entries. Returns whether more follow.
  template <typename Visit>
  bool Walk(const protocol::Scan& scan, size_t max, const Visit& visit) const;

  std::deque<Cell> cells_;  // by handle
  uint32_t free_ = kNoHandle;
  Leaves leaves_;
  bool loading_ = false;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_DATA_ORDERED_KEYS_H_
