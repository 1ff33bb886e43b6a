#include "node/kv/data/item_store.h"

#include <algorithm>
#include <string>

#include "absl/container/flat_hash_set.h"
#include "absl/hash/hash.h"
#include "absl/strings/string_view.h"
#include "common/base/assert.h"
#include "node/kv/data/arena.h"
#include "node/kv/data/sort_key.h"
#include "node/kv/hash.h"
#include "node/kv/snapshot/snapshot_slice.h"

namespace tidemark::kv {

using protocol::LogIndex;
using protocol::Scan;

namespace {

// Up to this many keys stay in one hash table, because kNumTables tables would take more memory
// than the keys.
constexpr size_t kMaxSingleTableKeys = 1024;

// Hash tables below this capacity are not shrunk.
constexpr size_t kMinShrinkCapacity = 16;

// A bulk load gives each parallel task about this many keys, enough to justify a thread.
constexpr size_t kKeysPerLoadShard = 2048;

constexpr size_t kItemsFreedPerChange = 4;
constexpr size_t kItemsFreedPerSlice = 4096;

// The index memory per key: for the hash table and sorted index, and for the expiry queue.
constexpr size_t kIndexBytesPerKey = 56;
constexpr size_t kQueueBytesPerKey = 24;

// Returns the hash that orders the keys in a snapshot. It must be the same in every process.
uint64_t KeyHash(std::string_view key) { return HashText(0, key); }

size_t PartitionForKey(std::string_view key) { return KeyHash(key) >> (64 - kPartitionBits); }

absl::string_view ToAbsl(std::string_view text) { return {text.data(), text.size()}; }

}  // namespace

// Holds the item of a key. `mutable`, so that a new item with the same key can replace it in place.
struct ItemStore::Slot {
  mutable Item* item;

  void Prefetch() const {
    for (const int offset : {0, 64, 128}) {
      __builtin_prefetch(reinterpret_cast<const char*>(item) + offset);
    }
  }

  // A dummy lookup key for prefetching. Comparing it with a slot prefetches the slot's item and
  // returns false.
  struct PrefetchProbe {
    size_t hash;
  };

  static absl::string_view KeyOf(const Slot& slot) { return ToAbsl(slot.item->key()); }
  static absl::string_view KeyOf(absl::string_view key) { return key; }

  struct Hash {
    using is_transparent = void;
    template <typename Key>
    size_t operator()(const Key& key) const {
      return absl::Hash<absl::string_view>()(KeyOf(key));
    }
    size_t operator()(const PrefetchProbe& probe) const { return probe.hash; }
  };
  struct Equal {
    using is_transparent = void;
    template <typename A, typename B>
    bool operator()(const A& a, const B& b) const {
      return KeyOf(a) == KeyOf(b);
    }
    bool operator()(const Slot& slot, const PrefetchProbe& /*probe*/) const {
      slot.Prefetch();
      return false;
    }
  };
};

class ItemStore::Table : public absl::flat_hash_set<Slot, Slot::Hash, Slot::Equal> {};
class ItemStore::KeySet : public absl::flat_hash_set<std::string> {};

// One thread's part of a bulk load. No other thread touches its hash tables.
struct ItemStore::LoadShard {
  struct Allocation {
    void* block;
    uint32_t handle;
  };
  std::span<const KeyPart> keys;
  std::vector<Allocation> item_allocations;  // the memory block and index handle for each of `keys`
  size_t first_table = 0;
  size_t end_table = 0;

  uint64_t hash = 0;
  uint64_t footprint_bytes = 0;
  std::vector<Item*> leftover_items;  // duplicates, and items for other threads' tables
};

ItemStore::ItemStore() : arena_(std::make_unique<Arena>(/*is_ordered=*/true)), tables_(1) {}
ItemStore::ItemStore(const ItemStore* base)
    : base_(base),
      sizing_(base->sizing_),
      arena_(std::make_unique<Arena>(/*is_ordered=*/false)),
      tables_(1),
      expiring_count_(base->expiring_count_),
      size_(base->size_),
      bytes_(base->bytes_),
      hash_(base->hash_) {}
ItemStore::ItemStore(ItemStore&&) noexcept = default;
ItemStore& ItemStore::operator=(ItemStore&&) noexcept = default;
ItemStore::~ItemStore() = default;

std::optional<std::string_view> ItemStore::Get(std::string_view key) const {
  const Item* item = FindItem(key);
  if (item == nullptr) return std::nullopt;
  return item->value();
}

const Item* ItemStore::FindItem(std::string_view key) const {
  const Item* item = FindOwnItem(key);
  return item != nullptr ? item : FindInBase(key);
}

// A lookup can miss the cache on the table, its slots and the item, so each is prefetched in its
// own pass.
void ItemStore::Prefetch(std::span<const std::string_view> keys) const {
  std::array<const Table*, 32> tables{};
  std::array<Slot::PrefetchProbe, tables.size()> probes{};
  while (!keys.empty()) {
    const size_t count = std::min(keys.size(), tables.size());
    for (size_t i = 0; i < count; ++i) {
      tables[i] = &tables_[TableForKey(keys[i])];
      __builtin_prefetch(tables[i]);
      probes[i].hash = Slot::Hash()(ToAbsl(keys[i]));
    }
    for (size_t i = 0; i < count; ++i) tables[i]->prefetch(probes[i]);
    for (size_t i = 0; i < count; ++i) (void)tables[i]->find(probes[i]);
    keys = keys.subspan(count);
  }
}

std::vector<const Item*> ItemStore::Select(const Scan& scan, size_t max_items) const {
  TM_ASSERT(base_ == nullptr);
  return arena_->Select(scan, max_items);
}

KeyCount ItemStore::CountKeys(const Scan& scan, size_t max_items) const {
  TM_ASSERT(base_ == nullptr && max_items > 0);
  return arena_->CountKeys(scan, max_items);
}

LogIndex ItemStore::Put(std::string_view key, std::string_view value, const KeyVersion& version) {
  FreeGarbage(kItemsFreedPerChange);
  const uint64_t key_hash = KeyHash(key);
  const size_t table = TableForHash(key_hash);
  const Slot* slot = FindSlot(table, key);
  if (slot != nullptr) DetachValueRefs(*slot->item);
  if (slot == nullptr || IsPinnedBySnapshot(table, *slot->item) ||
      !slot->item->CanHold(value.size(), version.expires(), sizing_)) {
    return InsertAndDefragment(table, slot,
                               Item::New(PoolForKey(key), key, value, snapshot_epoch_, version));
  }
  const LogIndex old_mod_index = slot->item->version().mod_index;
  SubtractFromTotals(*slot->item);
  slot->item->Assign(key_hash, value, version);
  AddToTotals(*slot->item);
  return old_mod_index;
}

LogIndex ItemStore::Append(std::string_view key, std::string_view element, LogIndex mod_index) {
  FreeGarbage(kItemsFreedPerChange);
  const size_t table = TableForKey(key);
  const Slot* slot = FindSlot(table, key);
  if (slot == nullptr || IsPinnedBySnapshot(table, *slot->item) ||
      !slot->item->CanAppend(element, sizing_)) {
    const Item* list = slot == nullptr ? FindInBase(key) : slot->item;
    Item* item =
        list == nullptr
            ? Item::NewList(PoolForKey(key), key, element, snapshot_epoch_, sizing_)
            : Item::CopyAndAppend(PoolForKey(key), *list, element, snapshot_epoch_, sizing_);
    item->SetVersion({.mod_index = mod_index});
    return InsertAndDefragment(table, slot, item);
  }
  const LogIndex old_mod_index = slot->item->version().mod_index;
  SubtractFromTotals(*slot->item);
  slot->item->SetVersion({.mod_index = mod_index});
  slot->item->Append(element);
  AddToTotals(*slot->item);
  return old_mod_index;
}

bool ItemStore::CanAppendInPlace(const Item& list, std::string_view element) const {
  return list.CanAppend(element, sizing_) && FindOwnItem(list.key()) == &list &&
         !IsPinnedBySnapshot(TableForKey(list.key()), list);
}

bool ItemStore::Erase(std::string_view key) {
  FreeGarbage(kItemsFreedPerChange);
  const size_t table = TableForKey(key);
  const auto it = tables_[table].find(ToAbsl(key));
  const bool is_own = it != tables_[table].end();
  const Item* base_item = FindInBase(key);
  if (!is_own && base_item == nullptr) return false;
  SubtractFromTotals(is_own ? *it->item : *base_item, is_own);
  --size_;
  if (base_item != nullptr) HideBaseKey(key);
  if (is_own) {
    Item* item = it->item;
    DetachValueRefs(*item);
    Table& slots = tables_[table];
    slots.erase(it);
    if (slots.capacity() >= kMinShrinkCapacity && slots.size() < slots.capacity() / 4) {
      slots.rehash(0);
    }
    if (base_ == nullptr) arena_->RegionForKey(key).ordered_keys->Remove(*item);
    FreeOrPin(table, item);
  }
  return true;
}

const Item* ItemStore::FirstExpiring(ExpiryQueue queue) const {
  const Item* own_item = arena_->NextExpiring(queue, nullptr);
  if (base_ == nullptr) return own_item;
  const uint64_t move_count = base_->arena_->move_count();
  if (std::exchange(skipped_at_move_count_, move_count) != move_count) skipped_base_items_ = {};
  const Item*& last_skipped = skipped_base_items_[static_cast<size_t>(queue)];
  while (const Item* base_item = base_->arena_->NextExpiring(queue, last_skipped)) {
    const bool is_visible = FindItem(base_item->key()) == base_item;
    if (is_visible) {
      return own_item != nullptr && ExpiryQueues::ComesBefore(*own_item, *base_item) ? own_item
                                                                                     : base_item;
    }
    last_skipped = base_item;
  }
  return own_item;
}

void ItemStore::AssignDeadline(const Item& item, uint64_t deadline_ms) {
  SetExpiry(item, {item.version().mod_index, 0, deadline_ms});
}

size_t ItemStore::SetExpiry(const Item& item, const KeyVersion& version) {
  const size_t table = TableForKey(item.key());
  const Slot* slot = FindSlot(table, item.key());
  const size_t value_bytes = item.value().size();
  if (slot != nullptr && value_bytes >= Item::kLongValueBytes) {
    if (IsPinnedBySnapshot(table, item)) {
      snapshot_->original_versions.emplace(&item, item.version());
    }
  } else if (slot == nullptr || IsPinnedBySnapshot(table, item) ||
             !(item.expires() || item.CanHold(value_bytes, true, sizing_))) {
    InsertOrReplace(
        table, slot,
        Item::New(PoolForKey(item.key()), item.key(), item.value(), snapshot_epoch_, version));
    return value_bytes;
  }
  SubtractFromTotals(item);
  slot->item->SetVersion(version);
  AddToTotals(item);
  return 0;
}

void ItemStore::BeginLoad() {
  TM_ASSERT(base_ == nullptr && size_ == 0);
  arena_->BeginLoad();
}

// Allocates memory blocks and index handles on one thread, because the pools and indexes are not
// thread-safe. The items are then filled in parallel.
bool ItemStore::LoadKeys(std::span<const KeyPart> keys, RunBoth run_both) {
  if (keys.empty()) return true;
  if (tables_.size() == 1 && size_ + keys.size() > kMaxSingleTableKeys) SplitIntoTables();
  IndexRegion& region = arena_->RegionForKey(keys.front().key);
  std::vector<LoadShard> shards;
  for (size_t table = 0; !keys.empty();) {
    LoadShard& shard = shards.emplace_back();
    shard.first_table = table;
    auto end = keys.begin() + static_cast<ptrdiff_t>(std::min(kKeysPerLoadShard, keys.size()));
    shard.end_table = table = std::max(table, TableForKey(end[-1].key) + 1);
    end = std::partition_point(end, keys.end(),
                               [&](const KeyPart& part) { return TableForKey(part.key) < table; });
    shard.keys = {keys.begin(), end};
    keys = {end, keys.end()};
    shard.item_allocations.reserve(shard.keys.size());
    for (const KeyPart& part : shard.keys) {
      void* const block = Item::Allocate(PoolForKey(part.key), part);
      shard.item_allocations.push_back(
          {block, region.ordered_keys->AllocateHandle(static_cast<Item*>(block))});
      bytes_ += part.key.size() + part.value.size();
    }
  }
  ParallelFor(run_both, 0, shards.size(), [&](size_t shard) { FillShard(&shards[shard]); });
  for (const LoadShard& shard : shards) {
    for (Item* item : shard.leftover_items) {
      if (!tables_[TableForKey(item->key())].insert(Slot{item}).second) return false;
    }
    size_ += shard.keys.size();
    hash_ += shard.hash;
    footprint_bytes_ += shard.footprint_bytes;
    for (const KeyPart& part : shard.keys) expiring_count_ += part.version.expires() ? 1 : 0;
  }
  return true;
}

// Visits the items one hash table at a time, which is cache-friendly: the items of a table were
// loaded together, so they are close together in memory.
void ItemStore::BuildExpiryQueues(RunBoth run_both) {
  if (expiring_count_ == 0) return;
  // Items without a deadline yet fill `positions` from the front, and items with a deadline from
  // the back.
  std::vector<ExpiryQueues::QueuePosition> positions(expiring_count_);
  auto awaiting_end = positions.begin();
  auto deadlines_begin = positions.end();
  for (const Table& table : tables_) {
    for (const Slot& slot : table) slot.Prefetch();
    for (const Slot& slot : table) {
      if (!slot.item->expires()) continue;
      const bool awaits_deadline =
          ExpiryQueues::QueueIdFor(*slot.item) == ExpiryQueue::kAwaitingDeadline;
      *(awaits_deadline ? awaiting_end++ : --deadlines_begin) =
          ExpiryQueues::PositionOf(*slot.item);
    }
  }
  TM_ASSERT(awaiting_end == deadlines_begin);
  ExpiryQueues& queues = arena_->RegionForKey("").EnsureExpiryQueues();
  queues.Assign(ExpiryQueue::kAwaitingDeadline, {positions.begin(), awaiting_end}, run_both);
  queues.Assign(ExpiryQueue::kHasDeadline, {deadlines_begin, positions.end()}, run_both);
}

void ItemStore::FillShard(LoadShard* shard) {
  std::vector<uint64_t> key_hashes;
  key_hashes.reserve(shard->keys.size());
  for (const KeyPart& part : shard->keys) key_hashes.push_back(KeyHash(part.key));
  uint64_t hash = 0;
  uint64_t footprint_bytes = 0;
  for (size_t i = 0, end = 0; i < key_hashes.size();) {
    const size_t table = TableForHash(key_hashes[i]);
    while (end < key_hashes.size() && TableForHash(key_hashes[end]) == table) ++end;
    const bool owns_table = table >= shard->first_table && table < shard->end_table;
    if (owns_table) tables_[table].reserve(tables_[table].size() + end - i);
    for (; i < end; ++i) {
      Item* const item = Item::NewAt(shard->item_allocations[i].block, shard->keys[i],
                                     key_hashes[i], snapshot_epoch_);
      item->set_handle(shard->item_allocations[i].handle);
      hash += item->Hash();
      footprint_bytes += item->Footprint();
      if (!owns_table || !tables_[table].insert(Slot{item}).second) {
        shard->leftover_items.push_back(item);
      }
    }
  }
  shard->hash = hash;
  shard->footprint_bytes = footprint_bytes;
}

void ItemStore::EndLoad(RunBoth run_both) { arena_->EndLoad(run_both); }

void ItemStore::BeginSnapshot() {
  TM_ASSERT(base_ == nullptr);
  TM_ASSERT(!snapshot_.has_value());
  // Split the single table now, because no key may change tables during the snapshot.
  if (tables_.size() == 1) SplitIntoTables();
  snapshot_.emplace(SnapshotProgress{});
  snapshot_->expected_hash = hash_;
  snapshot_->pinned_by_table.resize(tables_.size());
  garbage_.reserve(tables_.size());
  ++snapshot_epoch_;
}

bool ItemStore::NextSnapshotParts(SnapshotSlice* slice) {
  TM_ASSERT(snapshot_.has_value());
  FreeGarbage(kItemsFreedPerSlice);
  for (; snapshot_->current_table < tables_.size(); EndSnapshotTable()) {
    if (!snapshot_->is_table_begun && tables_[snapshot_->current_table].empty() &&
        snapshot_->pinned_by_table[snapshot_->current_table].empty()) {
      continue;
    }
    if (!snapshot_->is_table_begun) BeginSnapshotTable();
    for (; snapshot_->copied_count < snapshot_->table_items.size(); ++snapshot_->copied_count) {
      if (slice->is_full()) return false;
      const auto& [key_hash, item] = snapshot_->table_items[snapshot_->copied_count];
      const auto original = snapshot_->original_versions.extract(item);
      const KeyVersion version = original ? original.mapped() : item->version();
      slice->AddPart(KeyPart{item->key(), item->value(), version},
                     item->key().size() + item->value().size());
      snapshot_->copied_hash += HashWithVersion(HashText(key_hash, item->value()), version);
    }
  }
  TM_ASSERT(snapshot_->original_versions.empty());
  // Compare the recomputed hash with the incrementally updated one, to detect memory corruption.
  AssertIntact(snapshot_->copied_hash == snapshot_->expected_hash);
  return true;
}

void ItemStore::EndSnapshot() {
  for (ItemList& items : snapshot_->pinned_by_table) AddToGarbage(&items);
  snapshot_.reset();
}

bool ItemStore::is_fragmented() const {
  if (base_ != nullptr) return false;
  return !garbage_.empty() || arena_->pools().ShouldDefragment() || arena_->ShouldReindex(size_);
}

void ItemStore::Defragment() {
  TM_ASSERT(base_ == nullptr);
  if (!garbage_.empty() || arena_->pools().ShouldDefragment()) return MoveItemsStep();
  if (arena_->ShouldReindex(size_)) arena_->ReindexStep();
}

// Does one defragmentation step. Discarded items must be freed first, because they are in no hash
// table and would be left behind in the old pool.
void ItemStore::MoveItemsStep() {
  FreeGarbage(kItemsFreedPerSlice);
  if (!garbage_.empty() || !arena_->pools().ShouldDefragment()) return;
  if (tables_.size() == 1) SplitIntoTables();
  arena_->pools().DefragmentStep([this](size_t table, BlockPool* to, BlockPool* from) {
    return MoveTableItems(table, to, from);
  });
}

// Moves items of `table` to the pool `to`. Also moves the old items that a snapshot in progress
// still needs. Waiting for the snapshot to end would not work, because a busy node is nearly always
// writing one.
size_t ItemStore::MoveTableItems(size_t table, BlockPool* to, BlockPool* from) {
  size_t work = 0;
  const auto move_item = [&](Item* item, bool is_indexed) {
    if (!arena_->pools().IsPartitionMoving(PartitionForKey(item->key()))) return item;
    decltype(SnapshotProgress::original_versions)::node_type original_version;
    if (snapshot_) original_version = snapshot_->original_versions.extract(item);
    Item* const moved = is_indexed ? arena_->MoveItem(item, to, from) : item->MoveTo(to, from);
    if (original_version) snapshot_->original_versions.emplace(moved, original_version.mapped());
    work += ItemPools::MoveCost(moved == item ? 0 : moved->Footprint());
    return moved;
  };
  for (const Slot& slot : tables_[table]) slot.Prefetch();
  for (const Slot& slot : tables_[table]) slot.item = move_item(slot.item, /*is_indexed=*/true);
  if (!snapshot_) return work;
  for (ItemList pinned = std::exchange(snapshot_->pinned_by_table[table], {}); !pinned.empty();) {
    snapshot_->pinned_by_table[table].Push(move_item(pinned.Pop(), /*is_indexed=*/false));
  }
  if (snapshot_->is_table_begun && snapshot_->current_table == table) {
    snapshot_->table_items.clear();
    BeginSnapshotTable();  // rebuilds the snapshot's list of items, in the same order
  }
  return work;
}

MemoryUse ItemStore::memory_use() const {
  const uint64_t index_bytes = size_ * kIndexBytesPerKey + expiring_count_ * kQueueBytesPerKey;
  const uint64_t sorting_bytes =
      std::max(size_ * sizeof(SortKey), expiring_count_ * sizeof(ExpiryQueues::QueuePosition));
  return {footprint_bytes_ + index_bytes, sorting_bytes, pinned_bytes_};
}

size_t ItemStore::pooled_bytes() const { return arena_->pools().allocated_bytes(); }

// A copy-on-write fork uses only one pool, because it is small and never defragmented.
BlockPool* ItemStore::PoolForKey(std::string_view key) {
  return arena_->pools().PoolFor(base_ != nullptr ? 0 : PartitionForKey(key));
}

size_t ItemStore::TableForKey(std::string_view key) const {
  return tables_.size() == 1 ? 0 : TableForHash(KeyHash(key));
}

size_t ItemStore::TableForHash(uint64_t key_hash) const {
  return tables_.size() == 1 ? 0 : key_hash >> (64 - kTableBits);
}

void ItemStore::SplitIntoTables() {
  std::vector<Table> old_tables(kNumTables);
  old_tables.swap(tables_);
  for (const Slot& slot : old_tables[0]) {
    tables_[TableForKey(slot.item->key())].insert(slot);
  }
}

const ItemStore::Slot* ItemStore::FindSlot(size_t table, std::string_view key) const {
  const auto it = tables_[table].find(ToAbsl(key));
  return it == tables_[table].end() ? nullptr : &*it;
}

const Item* ItemStore::FindOwnItem(std::string_view key) const {
  const Slot* slot = FindSlot(TableForKey(key), key);
  return slot == nullptr ? nullptr : slot->item;
}

const Item* ItemStore::FindInBase(std::string_view key) const {
  if (base_ == nullptr) return nullptr;
  if (hidden_base_keys_ != nullptr && hidden_base_keys_->contains(ToAbsl(key))) return nullptr;
  return base_->FindOwnItem(key);
}

void ItemStore::HideBaseKey(std::string_view key) {
  if (hidden_base_keys_ == nullptr) hidden_base_keys_ = std::make_unique<KeySet>();
  hidden_base_keys_->insert(std::string(key));
}

LogIndex ItemStore::InsertOrReplace(size_t table, const Slot* slot, Item* item) {
  const Item* old_item = slot == nullptr ? FindInBase(item->key()) : slot->item;
  const LogIndex old_mod_index = old_item == nullptr ? 0 : old_item->version().mod_index;
  if (old_item == nullptr) ++size_;
  if (old_item != nullptr) SubtractFromTotals(*old_item, slot != nullptr);
  AddToTotals(*item);
  if (slot != nullptr) {
    if (base_ == nullptr) {
      arena_->RegionForKey(item->key()).ordered_keys->Replace(*slot->item, item);
    }
    FreeOrPin(table, std::exchange(slot->item, item));
    return old_mod_index;
  }
  // Loading a snapshot fills the tables in order, so size this table like the previous one.
  if (table > 0 && tables_[table].capacity() == 0) {
    tables_[table].reserve(tables_[table - 1].size());
  }
  tables_[table].insert(Slot{item});
  if (base_ == nullptr) arena_->RegionForKey(item->key()).ordered_keys->Add(item);
  if (tables_.size() == 1 && tables_[0].size() > kMaxSingleTableKeys) SplitIntoTables();
  return old_mod_index;
}

LogIndex ItemStore::InsertAndDefragment(size_t table, const Slot* slot, Item* item) {
  const LogIndex old_mod_index = InsertOrReplace(table, slot, item);
  if (base_ != nullptr) return old_mod_index;
  for (size_t owed_steps = arena_->pools().StepsOwedForWrite(item->Footprint()); owed_steps > 0;
       --owed_steps) {
    MoveItemsStep();
  }
  return old_mod_index;
}

void ItemStore::DetachValueRefs(const Item& item) {
  if (value_refs_ == nullptr || item.value().size() < kMinValueRefBytes) return;
  value_refs_->Detach(item.key(), item.value());
}

void ItemStore::AddToTotals(const Item& item) {
  hash_ += item.Hash();
  footprint_bytes_ += item.Footprint();
  bytes_ += item.key().size() + item.value().size();
  if (!item.expires()) return;
  ++expiring_count_;
  arena_->RegionForKey(item.key()).EnsureExpiryQueues().Add(item);
}

void ItemStore::SubtractFromTotals(const Item& item, bool is_own) {
  hash_ -= item.Hash();
  footprint_bytes_ -= item.Footprint();
  bytes_ -= item.key().size() + item.value().size();
  if (!item.expires()) return;
  --expiring_count_;
  if (is_own) arena_->RegionForKey(item.key()).EnsureExpiryQueues().Remove(item);
}

bool ItemStore::IsPinnedBySnapshot(size_t table, const Item& item) const {
  return snapshot_.has_value() && table >= snapshot_->current_table &&
         item.epoch() != snapshot_epoch_;
}

void ItemStore::FreeOrPin(size_t table, Item* item) {
  if (!IsPinnedBySnapshot(table, *item)) return item->Delete(PoolForKey(item->key()));
  pinned_bytes_ += item->Footprint();
  snapshot_->pinned_by_table[table].Push(item);
}

void ItemStore::BeginSnapshotTable() {
  const size_t table = snapshot_->current_table;
  const auto add_if_pinned = [&](const Item& item) {
    if (IsPinnedBySnapshot(table, item)) {
      snapshot_->table_items.emplace_back(KeyHash(item.key()), &item);
    }
  };
  // Prefetch the items, because cache misses would otherwise take most of a snapshot's time.
  for (const Slot& slot : tables_[table]) slot.Prefetch();
  for (const Slot& slot : tables_[table]) add_if_pinned(*slot.item);
  snapshot_->pinned_by_table[table].ForEach(add_if_pinned);
  std::ranges::sort(snapshot_->table_items, [](const auto& a, const auto& b) {
    return a.first != b.first ? a.first < b.first : a.second->key() < b.second->key();
  });
  snapshot_->is_table_begun = true;
}

void ItemStore::EndSnapshotTable() {
  // An item may have got a new TTL after it was copied. Forget its original version, or another
  // item that later gets the same address would be copied with that version.
  for (const auto& [key_hash, item] : snapshot_->table_items) {
    snapshot_->original_versions.erase(item);
  }
  AddToGarbage(&snapshot_->pinned_by_table[snapshot_->current_table]);
  snapshot_->table_items.clear();
  snapshot_->copied_count = 0;
  snapshot_->is_table_begun = false;
  ++snapshot_->current_table;
}

void ItemStore::AddToGarbage(ItemList* items) {
  if (!items->empty()) garbage_.push_back(std::exchange(*items, {}));
}

void ItemStore::FreeGarbage(size_t max_items) {
  for (; max_items > 0 && !garbage_.empty(); --max_items) {
    if (garbage_.back().empty()) {
      garbage_.pop_back();
    } else {
      Item* const item = garbage_.back().Pop();
      pinned_bytes_ -= item->Footprint();
      item->Delete(PoolForKey(item->key()));
    }
  }
}

}  // namespace tidemark::kv
