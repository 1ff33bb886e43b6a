// The keys and their values, with a hash over all of them that each change updates. The keys are
// spread over many small hash tables that grow and shrink one at a time, so no single operation
// takes long even with millions of keys. An Arena has their memory, an index in the order of the
// keys, and the queues of those that expire.
#ifndef TIDEMARK_NODE_KV_DATA_DATA_H_
#define TIDEMARK_NODE_KV_DATA_DATA_H_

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

class Slice;
class Arena;

// Gaps and the second copy of a moving pool take at most 1/kBytesPerGap of the items' bytes.
inline constexpr size_t kBytesPerGap = 6;

// The memory of the keys with their values and indexes, without gaps.
struct MemoryUse {
  uint64_t present = 0;
  // The temporary memory for sorting the keys during a snapshot load, on top of `present`.
  uint64_t sorting = 0;
  // The memory of replaced and deleted items that were kept for a snapshot and are not freed yet.
  uint64_t aside = 0;
};

class Data {
 public:
  Data();
  // A copy-on-write fork of `base`, which must outlive it and must not change. Each key that is
  // changed here costs at most one copy of its value.
  explicit Data(const Data* base);
  Data(Data&&) noexcept;
  Data& operator=(Data&&) noexcept;
  ~Data();

  // Applies to later changes, and to later forks. Loaded items are the same with each sizing.
  void set_sizing(Sizing sizing) { sizing_ = sizing; }

  // The value of `key`, or nullopt if the key is missing. Valid until the next change.
  std::optional<std::string_view> Get(std::string_view key) const;
  // The same for its item, or nullptr.
  const Item* ItemOf(std::string_view key) const;
  // Fetches what look-ups of these keys will read into the processor's cache, many at a time.
  void Prefetch(std::span<const std::string_view> keys) const;
  // The first `max` items that `scan` selects, in its direction, and their number. REQUIRES: this
  // is not a fork.
  std::vector<const Item*> Select(const protocol::Scan& scan, size_t max) const;
  KeyCount CountKeys(const protocol::Scan& scan, size_t max) const;

  // `text` must not point into the values that are stored here. Both return the mod_index that the
  // key's item had before, or 0.
  protocol::LogIndex Put(std::string_view key, std::string_view text,
                         const KeyVersion& version = {});
  // The key does not expire afterwards. REQUIRES: it is missing or holds a list.
  protocol::LogIndex Append(std::string_view key, std::string_view element,
                            protocol::LogIndex mod_index = 0);
  // Whether that would not copy `list`, which ItemOf has returned.
  bool AppendsInPlace(const Item& list, std::string_view element) const;
  // Returns false if the key is missing.
  bool Erase(std::string_view key);

  // From now on, tells `refs` before a long value is replaced or deleted.
  void Notify(std::shared_ptr<ValueRefs> refs) const { refs_ = std::move(refs); }

  // The first item of that queue, or nullptr. Valid until the next change.
  const Item* FirstIn(ExpiryQueue queue) const;
  // Moves `item`, which FirstIn has returned, from the first queue to the second.
  void FixDeadline(const Item& item, uint64_t deadline_ms);
  // Gives `item`, which ItemOf or FirstIn has returned, a version that expires. Returns the bytes
  // that had to be copied for this. Only a fork copies a long value.
  size_t SetExpiring(const Item& item, const KeyVersion& version);
  // How many keys are in both queues.
  size_t expiring() const { return expiring_; }

  // Between these calls a new Data is filled faster, because its keys are sorted only at the end.
  // Select, CountKeys and Defragment are not allowed meanwhile.
  void BeginLoad();
  // Adds keys during a load. Many in the order of a copy are added on several cores. Returns false
  // if a key is there twice; this object must not be used after that.
  bool Load(std::span<const KeyPart> keys, RunBoth run_both);
  // Adds the loaded keys that have a TTL to the expiry queues; Load() does not queue them. Between
  // Load() and this call, keys may be added, but not changed or deleted.
  void QueueLoaded(RunBoth run_both);
  void EndLoad(RunBoth run_both = RunInTurn);

  // Begins a copy of the current keys and values, as StateMachine::BeginCopy does. EndCopy ends it,
  // complete or not. REQUIRES: this is not a fork. O(1).
  void BeginCopy();
  // Adds the next keys and values to `slice`, as they were at BeginCopy and in the order of the
  // keys' hashes. What is added stays valid until the next call of a non-const function. Returns
  // true when there are no more. Ends the program if the texts are not those that were stored.
  bool NextParts(Slice* slice);
  void EndCopy();

  // Whether Defragment has work.
  bool untidy() const;
  // Does a slice of the work of giving back the memory of deleted items, in less than a
  // millisecond. Items may move, as they may in Put and Append. REQUIRES: this is not a fork.
  void Defragment();

  size_t size() const { return size_; }
  // Of all keys and values.
  uint64_t bytes() const { return bytes_; }
  // REQUIRES: this is not a fork.
  MemoryUse memory() const;
  // The memory that is allocated for small items, with its gaps; see BlockPool.
  size_t pooled_bytes() const;
  // Depends on the keys, values and versions only, not on the changes that led to them.
  uint64_t hash() const { return hash_; }

 private:
  // Defined in data.cc: this header is included nearly everywhere, and hash tables are slow to
  // compile.
  struct Slot;
  class Table;
  class KeySet;
  struct Share;

  struct Copy {
    size_t table = 0;  // all tables before this one have been copied
    // If `table` has been begun: its items as of BeginCopy, in order, and how many have been
    // copied.
    bool begun = false;
    std::vector<std::pair<uint64_t, const Item*>> items;
    size_t given = 0;
    uint64_t hash = 0;        // hash_ as of BeginCopy
    uint64_t given_hash = 0;  // the same for what has been copied, computed from its texts
    // Items that were replaced or deleted since BeginCopy and still have to be copied, by table.
    std::vector<ItemList> aside;
    // The versions as of BeginCopy of the long items that have got another lifetime since.
    std::map<const Item*, KeyVersion> versions;
  };

  BlockPool* BlocksOf(std::string_view key);
  size_t TableOf(std::string_view key) const;
  size_t TableOfHash(uint64_t order) const;
  // Moves the keys from the single first table into kTables tables.
  void Spread();
  void Fill(Share* share);

  // Returns nullptr if the key is not in `table`.
  const Slot* SlotOf(size_t table, std::string_view key) const;
  const Item* Find(std::string_view key) const;  // in this object's own tables, or nullptr
  // Base's item for `key`; nullptr if there is none, or if it was deleted here.
  const Item* Below(std::string_view key) const;
  // From now on base's item for `key` does not count here.
  void Cover(std::string_view key);

  // Puts `item` into its table, replacing the item in `slot` (nullptr: there is none). Returns
  // what Put returns.
  protocol::LogIndex Store(size_t table, const Slot* slot, Item* item);
  // The same, but then closes gaps if there are too many, so any item may move.
  protocol::LogIndex StoreAndDefragment(size_t table, const Slot* slot, Item* item);
  void MoveItems();
  size_t MoveTable(size_t table, BlockPool* to, BlockPool* from);
  void Detach(const Item& item);
  // Add an item to the sums and queues, and take it out. It is `own` unless it is base's.
  void Count(const Item& item);
  void Uncount(const Item& item, bool own = true);
  // Whether the copy in progress still needs this item of `table`.
  bool Frozen(size_t table, const Item& item) const;
  // Disposes of an item that was taken out of `table`: keeps it aside if the copy needs it, deletes
  // it otherwise.
  void Drop(size_t table, Item* item);
  void BeginTable();
  void EndTable();
  // Empties the list and leaves its items to Sweep, which deletes a few at a time: there may be
  // very many.
  void Discard(ItemList* items);
  void Sweep(size_t max);

  const Data* base_ = nullptr;
  Sizing sizing_ = Sizing::kExact;
  std::unique_ptr<Arena> arena_;  // of the items in tables_, aside and in garbage_
  std::vector<Table> tables_;     // by the first bits of the keys' hashes; one table or kTables
  // Keys of base that have been deleted here. They may have been written again: then they are in
  // tables_.
  std::unique_ptr<KeySet> covered_;  // null: none
  // In each of base's queues: the last item up to which all have been changed or deleted here.
  mutable std::array<const Item*, 2> passed_{};
  mutable uint64_t passed_at_move_ = 0;  // base's Arena::moves() for which these are valid
  size_t expiring_ = 0;
  size_t size_ = 0;
  uint64_t bytes_ = 0;
  uint64_t footprint_ = 0;  // of the items, without the indexes
  uint64_t hash_ = 0;       // the sum of the items' hashes, so their order does not matter

  // The number of copies begun so far. Each item stores the number that was current when it was
  // created: an item with a lower number existed when the latest copy began.
  uint32_t epoch_ = 0;
  std::optional<Copy> copy_;
  std::vector<ItemList> garbage_;
  // The memory of replaced and deleted items that a snapshot in progress still needs, or that wait
  // in garbage_ to be freed.
  uint64_t aside_bytes_ = 0;
  mutable std::shared_ptr<ValueRefs> refs_;  // may be null
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_DATA_DATA_H_
