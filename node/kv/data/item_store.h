// The keys and their values, with a hash over all of them that each change updates. The keys are
// spread over many small hash tables that grow and shrink one at a time, so no single operation
// takes long even with millions of keys. An Arena owns their memory, the sorted index and the
// expiry queues.
#ifndef TIDEMARK_NODE_KV_DATA_ITEM_STORE_H_
#define TIDEMARK_NODE_KV_DATA_ITEM_STORE_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "node/kv/data/item.h"
#include "node/kv/data/value_refs.h"
#include "node/kv/snapshot/run_both.h"
#include "protocol/query.h"

namespace tidemark::kv {

class SnapshotSlice;
class Arena;

// Bounds the overhead of fragmentation to 1/kFragmentationDivisor of the items' size. This includes
// the temporary memory for defragmenting.
inline constexpr size_t kFragmentationDivisor = 6;

// The bytes used by keys, values and indexes, excluding fragmentation.
struct MemoryUse {
  uint64_t live_bytes = 0;
  // The temporary memory for sorting the keys during a snapshot load, on top of `live_bytes`.
  uint64_t sorting_bytes = 0;
  // The memory of replaced and deleted items that were pinned by a snapshot and are not freed yet.
  uint64_t pinned_bytes = 0;
};

class ItemStore {
 public:
  ItemStore();
  // A copy-on-write fork of `base`, which must outlive it and must not change. Each key that is
  // changed here costs at most one copy of its value.
  explicit ItemStore(const ItemStore* base);
  ItemStore(ItemStore&&) noexcept;
  ItemStore& operator=(ItemStore&&) noexcept;
  ~ItemStore();

  // Sets how blocks are sized for later writes and forks. It does not affect items loaded from a
  // snapshot.
  void set_sizing(BlockSizing sizing) { sizing_ = sizing; }

  // The value of `key`, or nullopt if the key is missing. Valid until the next change.
  std::optional<std::string_view> Get(std::string_view key) const;
  // Returns the item of `key`, or nullptr. Valid until the next change.
  const Item* FindItem(std::string_view key) const;
  // Prefetches into the CPU cache what lookups of `keys` will read.
  void Prefetch(std::span<const std::string_view> keys) const;
  // Return, or count, the first `max_items` items that `scan` selects, in scan order. REQUIRES:
  // this is not a copy-on-write fork.
  std::vector<const Item*> Select(const protocol::Scan& scan, size_t max_items) const;
  KeyCount CountKeys(const protocol::Scan& scan, size_t max_items) const;

  // Sets the value of `key`. `value` must not point into a stored value. Put and Append return the
  // key's previous mod_index, or 0.
  protocol::LogIndex Put(std::string_view key, std::string_view value,
                         const KeyVersion& version = {});
  // Appends `element` to the list at `key`, and removes any TTL. REQUIRES: the key is missing or
  // holds a list.
  protocol::LogIndex Append(std::string_view key, std::string_view element,
                            protocol::LogIndex mod_index = 0);
  // Whether Append could add `element` without copying `list`, an item returned by FindItem.
  bool CanAppendInPlace(const Item& list, std::string_view element) const;
  // Returns false if the key is missing.
  bool Erase(std::string_view key);

  // Registers `refs` to be notified before a long value is replaced or deleted.
  void SetValueRefs(std::shared_ptr<ValueRefs> refs) const { value_refs_ = std::move(refs); }

  // Returns the first item of an expiry queue, or nullptr. Valid until the next change.
  const Item* FirstExpiring(ExpiryQueue queue) const;
  // Sets the deadline of `item`, a result of FirstExpiring. This moves it from the
  // kAwaitingDeadline queue to the kHasDeadline queue.
  void AssignDeadline(const Item& item, uint64_t deadline_ms);
  // Sets the `version` of `item`, including a TTL or deadline. `item` must come from FindItem or
  // FirstExpiring. Returns how many value bytes had to be copied. A long value is copied only in a
  // copy-on-write fork.
  size_t SetExpiry(const Item& item, const KeyVersion& version);
  // The number of keys that have a TTL or deadline.
  size_t expiring_count() const { return expiring_count_; }

  // Begins a bulk load of an empty ItemStore, which is faster because keys are sorted only in
  // EndLoad. Until then, do not call Select, CountKeys or Defragment.
  void BeginLoad();
  // Adds keys during a bulk load, on several cores if there are many and they are in snapshot
  // order. Returns false on a duplicate key, after which this object must not be used.
  bool LoadKeys(std::span<const KeyPart> keys, RunBoth run_both);
  // Adds the loaded keys that have a TTL to the expiry queues; LoadKeys() does not queue them.
  // Between LoadKeys() and this call, keys may be added, but not changed or deleted.
  void BuildExpiryQueues(RunBoth run_both);
  void EndLoad(RunBoth run_both = RunSequentially);

  // Begins a snapshot of the current keys and values, to be read with NextSnapshotParts.
  // EndSnapshot ends it, complete or not. REQUIRES: this is not a copy-on-write fork. O(1).
  void BeginSnapshot();
  // Adds the next keys and values to `slice`, as of BeginSnapshot and ordered by key hash. They
  // stay valid until the next non-const call. Returns true when there are no more. Aborts if the
  // data is corrupt.
  bool NextSnapshotParts(SnapshotSlice* slice);
  void EndSnapshot();

  // Whether there is memory for Defragment to release.
  bool is_fragmented() const;
  // Does one step, of less than a millisecond, of releasing the memory of deleted items. Items may
  // move, as in Put and Append. REQUIRES: this is not a copy-on-write fork.
  void Defragment();

  size_t size() const { return size_; }
  // The total size of all keys and values.
  uint64_t bytes() const { return bytes_; }
  // Returns the memory used by keys, values and indexes. REQUIRES: this is not a copy-on-write
  // fork.
  MemoryUse memory_use() const;
  // The bytes that the pools have allocated for small items, including free gaps.
  size_t pooled_bytes() const;
  // A hash of the current keys, values and versions, independent of the changes that led to them.
  uint64_t hash() const { return hash_; }

 private:
  // Defined in item_store.cc: this header is included nearly everywhere, and hash tables are slow
  // to compile.
  struct Slot;
  class Table;
  class KeySet;
  struct LoadShard;

  struct SnapshotProgress {
    size_t current_table = 0;  // the snapshot has copied all hash tables before this one
    // Whether the snapshot has begun to copy the hash table with index `table`. If so, `items`
    // lists that table's items at the snapshot's start, and `copied_count` counts those already
    // copied.
    bool is_table_begun = false;
    std::vector<std::pair<uint64_t, const Item*>> table_items;
    size_t copied_count = 0;
    uint64_t expected_hash = 0;  // the hash of all data when the snapshot began
    uint64_t copied_hash = 0;    // the hash of the items copied so far, recomputed from their bytes
    // For each hash table, the items that were replaced or deleted after the snapshot began, and
    // that the snapshot still needs.
    std::vector<ItemList> pinned_by_table;
    // The original versions of large items whose TTL or deadline changed after the snapshot began.
    std::map<const Item*, KeyVersion> original_versions;
  };

  BlockPool* PoolForKey(std::string_view key);
  size_t TableForKey(std::string_view key) const;
  size_t TableForHash(uint64_t key_hash) const;
  // Moves the keys from the single first table into kNumTables tables.
  void SplitIntoTables();
  void FillShard(LoadShard* shard);

  // Returns nullptr if the key is not in `table`.
  const Slot* FindSlot(size_t table, std::string_view key) const;
  const Item* FindOwnItem(std::string_view key) const;  // ignores a fork's base; nullptr if missing
  // In a copy-on-write fork, returns the base's item for `key`. Returns nullptr if there is none,
  // or the fork has deleted it.
  const Item* FindInBase(std::string_view key) const;
  // Hides the base's item for `key` from this copy-on-write fork.
  void HideBaseKey(std::string_view key);

  // Puts `item` into `table`, replacing the item in `slot` unless that is null. Returns the key's
  // previous mod_index, or 0.
  protocol::LogIndex InsertOrReplace(size_t table, const Slot* slot, Item* item);
  // Like InsertOrReplace, but may then defragment, so any item may move.
  protocol::LogIndex InsertAndDefragment(size_t table, const Slot* slot, Item* item);
  void MoveItemsStep();
  size_t MoveTableItems(size_t table, BlockPool* to, BlockPool* from);
  void DetachValueRefs(const Item& item);
  // AddToTotals adds an item to the totals and expiry queues, and SubtractFromTotals removes it.
  // `is_own` is false if the item belongs to the base of a copy-on-write fork.
  void AddToTotals(const Item& item);
  void SubtractFromTotals(const Item& item, bool is_own = true);
  // Whether the snapshot in progress still needs `item`.
  bool IsPinnedBySnapshot(size_t table, const Item& item) const;
  // Frees an item that was removed from `table`, or pins it if the snapshot in progress needs it.
  void FreeOrPin(size_t table, Item* item);
  void BeginSnapshotTable();
  void EndSnapshotTable();
  // Queues `items` in garbage_. FreeGarbage frees them a few at a time, because there may be very
  // many.
  void AddToGarbage(ItemList* items);
  void FreeGarbage(size_t max_items);

  const ItemStore* base_ = nullptr;
  BlockSizing sizing_ = BlockSizing::kExact;
  std::unique_ptr<Arena> arena_;  // owns the memory of all items
  // Either one hash table, or kNumTables tables indexed by the top bits of the key's hash.
  std::vector<Table> tables_;
  // In a copy-on-write fork, the base's keys that the fork has deleted. If one is written again,
  // the new item is in tables_.
  std::unique_ptr<KeySet> hidden_base_keys_;  // null if there are none
  // In a copy-on-write fork, the last item that FirstExpiring skipped in each of the base's expiry
  // queues. FirstExpiring skips the items that the fork has changed or deleted.
  mutable std::array<const Item*, 2> skipped_base_items_{};
  // The base's Arena::move_count() for which skipped_base_items_ is valid.
  mutable uint64_t skipped_at_move_count_ = 0;
  size_t expiring_count_ = 0;
  size_t size_ = 0;
  uint64_t bytes_ = 0;
  uint64_t footprint_bytes_ = 0;  // memory used by the items, excluding indexes
  uint64_t hash_ = 0;             // the sum of the items' hashes, so their order does not matter

  // The number of snapshots begun so far. Each item records this number when it is created, so an
  // item with a lower number predates the latest snapshot.
  uint32_t snapshot_epoch_ = 0;
  std::optional<SnapshotProgress> snapshot_;
  std::vector<ItemList> garbage_;
  // The memory of replaced and deleted items that a snapshot in progress still needs, or that wait
  // in garbage_ to be freed.
  uint64_t pinned_bytes_ = 0;
  mutable std::shared_ptr<ValueRefs> value_refs_;  // may be null
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_DATA_ITEM_STORE_H_
