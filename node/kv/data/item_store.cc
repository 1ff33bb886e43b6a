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

// Up to this many keys stay in one hash table, because kTables tables would take more memory than
// the keys.
constexpr size_t kFewKeys = 1024;

// Hash tables below this capacity are not shrunk.
constexpr size_t kMinShrunk = 16;

// A bulk load gives each parallel task about this many keys, enough to justify a thread.
constexpr size_t kKeysPerShare = 2048;

constexpr size_t kSweepPerChange = 4;
constexpr size_t kSweepPerSlice = 4096;

// The index memory per key: for the hash table and sorted index, and for the expiry queue.
constexpr size_t kIndexBytesPerKey = 56;
constexpr size_t kQueueBytesPerKey = 24;

// Returns the hash that orders the keys in a snapshot. It must be the same in every process.
uint64_t OrderOf(std::string_view key) { return HashText(0, key); }

size_t PartOf(std::string_view key) { return OrderOf(key) >> (64 - kPartBits); }

absl::string_view Absl(std::string_view text) { return {text.data(), text.size()}; }

}  // namespace

// Holds the item of a key. `mutable`, so that a new item with the same key can replace it in place.
struct Data::Slot {
  mutable Item* item;

  void Prefetch() const {
    for (const int at : {0, 64, 128}) __builtin_prefetch(reinterpret_cast<const char*>(item) + at);
  }

  // A dummy lookup key for prefetching. Comparing it with a slot prefetches the slot's item and
  // returns false.
  struct Probe {
    size_t hash;
  };

  static absl::string_view KeyOf(const Slot& slot) { return Absl(slot.item->key()); }
  static absl::string_view KeyOf(absl::string_view key) { return key; }

  struct Hash {
    using is_transparent = void;
    template <typename Key>
    size_t operator()(const Key& key) const {
      return absl::Hash<absl::string_view>()(KeyOf(key));
    }
    size_t operator()(const Probe& probe) const { return probe.hash; }
  };
  struct Equal {
    using is_transparent = void;
    template <typename A, typename B>
    bool operator()(const A& a, const B& b) const {
      return KeyOf(a) == KeyOf(b);
    }
    bool operator()(const Slot& slot, const Probe& /*probe*/) const {
      slot.Prefetch();
      return false;
    }
  };
};

class Data::Table : public absl::flat_hash_set<Slot, Slot::Hash, Slot::Equal> {};
class Data::KeySet : public absl::flat_hash_set<std::string> {};

// One thread's share of a bulk load. No other thread touches its hash tables.
struct Data::Share {
  struct Place {
    void* block;
    uint32_t handle;
  };
  std::span<const KeyPart> keys;
  std::vector<Place> places;  // the memory block and index handle for each of `keys`
  size_t first_table = 0;
  size_t end_table = 0;

  uint64_t hash = 0;
  uint64_t footprint = 0;
  std::vector<Item*> left_over;  // duplicates, and items for other threads' tables
};

Data::Data() : arena_(std::make_unique<Arena>(/*is_ordered=*/true)), tables_(1) {}
Data::Data(const Data* base)
    : base_(base),
      sizing_(base->sizing_),
      arena_(std::make_unique<Arena>(/*is_ordered=*/false)),
      tables_(1),
      expiring_(base->expiring_),
      size_(base->size_),
      bytes_(base->bytes_),
      hash_(base->hash_) {}
Data::Data(Data&&) noexcept = default;
Data& Data::operator=(Data&&) noexcept = default;
Data::~Data() = default;

std::optional<std::string_view> Data::Get(std::string_view key) const {
  const Item* item = ItemOf(key);
  if (item == nullptr) return std::nullopt;
  return item->text();
}

const Item* Data::ItemOf(std::string_view key) const {
  const Item* item = Find(key);
  return item != nullptr ? item : Below(key);
}

// A lookup can miss the cache on the table, its slots and the item, so each is prefetched in its
// own pass.
void Data::Prefetch(std::span<const std::string_view> keys) const {
  std::array<const Table*, 32> tables{};
  std::array<Slot::Probe, tables.size()> probes{};
  while (!keys.empty()) {
    const size_t count = std::min(keys.size(), tables.size());
    for (size_t i = 0; i < count; ++i) {
      tables[i] = &tables_[TableOf(keys[i])];
      __builtin_prefetch(tables[i]);
      probes[i].hash = Slot::Hash()(Absl(keys[i]));
    }
    for (size_t i = 0; i < count; ++i) tables[i]->prefetch(probes[i]);
    for (size_t i = 0; i < count; ++i) (void)tables[i]->find(probes[i]);
    keys = keys.subspan(count);
  }
}

std::vector<const Item*> Data::Select(const Scan& scan, size_t max) const {
  TM_ASSERT(base_ == nullptr);
  return arena_->Select(scan, max);
}

KeyCount Data::CountKeys(const Scan& scan, size_t max) const {
  TM_ASSERT(base_ == nullptr && max > 0);
  return arena_->Count(scan, max);
}

LogIndex Data::Put(std::string_view key, std::string_view text, const KeyVersion& version) {
  Sweep(kSweepPerChange);
  const uint64_t order = OrderOf(key);
  const size_t table = TableOfHash(order);
  const Slot* slot = SlotOf(table, key);
  if (slot != nullptr) Detach(*slot->item);
  if (slot == nullptr || Frozen(table, *slot->item) ||
      !slot->item->Fits(text.size(), version.expires(), sizing_)) {
    return StoreAndDefragment(table, slot, Item::New(BlocksOf(key), key, text, epoch_, version));
  }
  const LogIndex before = slot->item->version().mod_index;
  Uncount(*slot->item);
  slot->item->Assign(order, text, version);
  Count(*slot->item);
  return before;
}

LogIndex Data::Append(std::string_view key, std::string_view element, LogIndex mod_index) {
  Sweep(kSweepPerChange);
  const size_t table = TableOf(key);
  const Slot* slot = SlotOf(table, key);
  if (slot == nullptr || Frozen(table, *slot->item) || !slot->item->FitsWith(element, sizing_)) {
    const Item* list = slot == nullptr ? Below(key) : slot->item;
    Item* item = list == nullptr ? Item::List(BlocksOf(key), key, element, epoch_, sizing_)
                                 : Item::Longer(BlocksOf(key), *list, element, epoch_, sizing_);
    item->SetVersion({.mod_index = mod_index});
    return StoreAndDefragment(table, slot, item);
  }
  const LogIndex before = slot->item->version().mod_index;
  Uncount(*slot->item);
  slot->item->SetVersion({.mod_index = mod_index});
  slot->item->Append(element);
  Count(*slot->item);
  return before;
}

bool Data::AppendsInPlace(const Item& list, std::string_view element) const {
  return list.FitsWith(element, sizing_) && Find(list.key()) == &list &&
         !Frozen(TableOf(list.key()), list);
}

bool Data::Erase(std::string_view key) {
  Sweep(kSweepPerChange);
  const size_t table = TableOf(key);
  const auto at = tables_[table].find(Absl(key));
  const bool own = at != tables_[table].end();
  const Item* below = Below(key);
  if (!own && below == nullptr) return false;
  Uncount(own ? *at->item : *below, own);
  --size_;
  if (below != nullptr) Cover(key);
  if (own) {
    Item* item = at->item;
    Detach(*item);
    Table& keys = tables_[table];
    keys.erase(at);
    if (keys.capacity() >= kMinShrunk && keys.size() < keys.capacity() / 4) keys.rehash(0);
    if (base_ == nullptr) arena_->Of(key).ordered->Remove(*item);
    Drop(table, item);
  }
  return true;
}

const Item* Data::FirstIn(ExpiryQueue queue) const {
  const Item* own = arena_->After(queue, nullptr);
  if (base_ == nullptr) return own;
  const uint64_t moves = base_->arena_->moves();
  if (std::exchange(passed_at_move_, moves) != moves) passed_ = {};
  const Item*& passed = passed_[static_cast<size_t>(queue)];
  while (const Item* below = base_->arena_->After(queue, passed)) {
    const bool counts = ItemOf(below->key()) == below;
    if (counts) return own != nullptr && Deadlines::Before(*own, *below) ? own : below;
    passed = below;
  }
  return own;
}

void Data::FixDeadline(const Item& item, uint64_t deadline_ms) {
  SetExpiring(item, {item.version().mod_index, 0, deadline_ms});
}

size_t Data::SetExpiring(const Item& item, const KeyVersion& version) {
  const size_t table = TableOf(item.key());
  const Slot* slot = SlotOf(table, item.key());
  const size_t bytes = item.text().size();
  if (slot != nullptr && bytes >= Item::kLongText) {
    if (Frozen(table, item)) copy_->versions.emplace(&item, item.version());
  } else if (slot == nullptr || Frozen(table, item) ||
             !(item.expires() || item.Fits(bytes, true, sizing_))) {
    Store(table, slot, Item::New(BlocksOf(item.key()), item.key(), item.text(), epoch_, version));
    return bytes;
  }
  Uncount(item);
  slot->item->SetVersion(version);
  Count(item);
  return 0;
}

void Data::BeginLoad() {
  TM_ASSERT(base_ == nullptr && size_ == 0);
  arena_->BeginLoad();
}

// Allocates memory blocks and index handles on one thread, because the pools and indexes are not
// thread-safe. The items are then filled in parallel.
bool Data::Load(std::span<const KeyPart> keys, RunBoth run_both) {
  if (keys.empty()) return true;
  if (tables_.size() == 1 && size_ + keys.size() > kFewKeys) Spread();
  Region& region = arena_->Of(keys.front().key);
  std::vector<Share> shares;
  for (size_t table = 0; !keys.empty();) {
    Share& share = shares.emplace_back();
    share.first_table = table;
    auto end = keys.begin() + static_cast<ptrdiff_t>(std::min(kKeysPerShare, keys.size()));
    share.end_table = table = std::max(table, TableOf(end[-1].key) + 1);
    end = std::partition_point(end, keys.end(),
                               [&](const KeyPart& part) { return TableOf(part.key) < table; });
    share.keys = {keys.begin(), end};
    keys = {end, keys.end()};
    share.places.reserve(share.keys.size());
    for (const KeyPart& part : share.keys) {
      void* const block = Item::Allocate(BlocksOf(part.key), part);
      share.places.push_back({block, region.ordered->Reserve(static_cast<Item*>(block))});
      bytes_ += part.key.size() + part.value.size();
    }
  }
  RunEach(run_both, 0, shares.size(), [&](size_t share) { Fill(&shares[share]); });
  for (const Share& share : shares) {
    for (Item* item : share.left_over) {
      if (!tables_[TableOf(item->key())].insert(Slot{item}).second) return false;
    }
    size_ += share.keys.size();
    hash_ += share.hash;
    footprint_ += share.footprint;
    for (const KeyPart& part : share.keys) expiring_ += part.version.expires() ? 1 : 0;
  }
  return true;
}

// Visits the items one hash table at a time, which is cache-friendly: the items of a table were
// loaded together, so they are close together in memory.
void Data::QueueLoaded(RunBoth run_both) {
  if (expiring_ == 0) return;
  // Items without a deadline yet fill `places` from the front, and items with a deadline from the
  // back.
  std::vector<Deadlines::QueuePosition> places(expiring_);
  auto new_end = places.begin();
  auto fixed_begin = places.end();
  for (const Table& table : tables_) {
    for (const Slot& slot : table) slot.Prefetch();
    for (const Slot& slot : table) {
      if (!slot.item->expires()) continue;
      const bool is_new = Deadlines::QueueFor(*slot.item) == ExpiryQueue::kNew;
      *(is_new ? new_end++ : --fixed_begin) = Deadlines::PlaceOf(*slot.item);
    }
  }
  TM_ASSERT(new_end == fixed_begin);
  Deadlines& deadlines = arena_->Of("").Expiring();
  deadlines.Assign(ExpiryQueue::kNew, {places.begin(), new_end}, run_both);
  deadlines.Assign(ExpiryQueue::kFixed, {fixed_begin, places.end()}, run_both);
}

void Data::Fill(Share* share) {
  std::vector<uint64_t> orders;
  orders.reserve(share->keys.size());
  for (const KeyPart& part : share->keys) orders.push_back(OrderOf(part.key));
  uint64_t hash = 0;
  uint64_t footprint = 0;
  for (size_t i = 0, end = 0; i < orders.size();) {
    const size_t table = TableOfHash(orders[i]);
    while (end < orders.size() && TableOfHash(orders[end]) == table) ++end;
    const bool own = table >= share->first_table && table < share->end_table;
    if (own) tables_[table].reserve(tables_[table].size() + end - i);
    for (; i < end; ++i) {
      Item* const item = Item::NewAt(share->places[i].block, share->keys[i], orders[i], epoch_);
      item->set_handle(share->places[i].handle);
      hash += item->Hash();
      footprint += item->Footprint();
      if (!own || !tables_[table].insert(Slot{item}).second) share->left_over.push_back(item);
    }
  }
  share->hash = hash;
  share->footprint = footprint;
}

void Data::EndLoad(RunBoth run_both) { arena_->EndLoad(run_both); }

void Data::BeginCopy() {
  TM_ASSERT(base_ == nullptr);
  TM_ASSERT(!copy_.has_value());
  // Split the single table now, because no key may change tables during the snapshot.
  if (tables_.size() == 1) Spread();
  copy_.emplace(Copy{});
  copy_->hash = hash_;
  copy_->aside.resize(tables_.size());
  garbage_.reserve(tables_.size());
  ++epoch_;
}

bool Data::NextParts(Slice* slice) {
  TM_ASSERT(copy_.has_value());
  Sweep(kSweepPerSlice);
  for (; copy_->table < tables_.size(); EndTable()) {
    if (!copy_->begun && tables_[copy_->table].empty() && copy_->aside[copy_->table].empty()) {
      continue;
    }
    if (!copy_->begun) BeginTable();
    for (; copy_->given < copy_->items.size(); ++copy_->given) {
      if (slice->full()) return false;
      const auto& [order, item] = copy_->items[copy_->given];
      const auto former = copy_->versions.extract(item);
      const KeyVersion version = former ? former.mapped() : item->version();
      slice->Add(KeyPart{item->key(), item->text(), version},
                 item->key().size() + item->text().size());
      copy_->given_hash += HashWithVersion(HashText(order, item->text()), version);
    }
  }
  TM_ASSERT(copy_->versions.empty());
  // Compare the recomputed hash with the incrementally updated one, to detect memory corruption.
  AssertIntact(copy_->given_hash == copy_->hash);
  return true;
}

void Data::EndCopy() {
  for (ItemList& items : copy_->aside) Discard(&items);
  copy_.reset();
}

bool Data::untidy() const {
  if (base_ != nullptr) return false;
  return !garbage_.empty() || arena_->pools().WantsToMove() || arena_->WantsToReindex(size_);
}

void Data::Defragment() {
  TM_ASSERT(base_ == nullptr);
  if (!garbage_.empty() || arena_->pools().WantsToMove()) return MoveItems();
  if (arena_->WantsToReindex(size_)) arena_->ReindexSome();
}

// Does one defragmentation step. Discarded items must be freed first, because they are in no hash
// table and would be left behind in the old pool.
void Data::MoveItems() {
  Sweep(kSweepPerSlice);
  if (!garbage_.empty() || !arena_->pools().WantsToMove()) return;
  if (tables_.size() == 1) Spread();
  arena_->pools().MoveSome(
      [this](size_t table, BlockPool* to, BlockPool* from) { return MoveTable(table, to, from); });
}

// Moves items of `table` to the pool `to`. Also moves the old items that a snapshot in progress
// still needs. Waiting for the snapshot to end would not work, because a busy node is nearly always
// writing one.
size_t Data::MoveTable(size_t table, BlockPool* to, BlockPool* from) {
  size_t work = 0;
  const auto move = [&](Item* item, bool is_indexed) {
    if (!arena_->pools().IsMoving(PartOf(item->key()))) return item;
    decltype(Copy::versions)::node_type version;
    if (copy_) version = copy_->versions.extract(item);
    Item* const moved = is_indexed ? arena_->MoveItem(item, to, from) : item->MoveTo(to, from);
    if (version) copy_->versions.emplace(moved, version.mapped());
    work += ItemPools::WorkOf(moved == item ? 0 : moved->Footprint());
    return moved;
  };
  for (const Slot& slot : tables_[table]) slot.Prefetch();
  for (const Slot& slot : tables_[table]) slot.item = move(slot.item, /*is_indexed=*/true);
  if (!copy_) return work;
  for (ItemList aside = std::exchange(copy_->aside[table], {}); !aside.empty();) {
    copy_->aside[table].Push(move(aside.Pop(), /*is_indexed=*/false));
  }
  if (copy_->begun && copy_->table == table) {
    copy_->items.clear();
    BeginTable();  // rebuilds the snapshot's list of items, in the same order
  }
  return work;
}

MemoryUse Data::memory() const {
  const uint64_t indexes = size_ * kIndexBytesPerKey + expiring_ * kQueueBytesPerKey;
  const uint64_t sorting =
      std::max(size_ * sizeof(SortKey), expiring_ * sizeof(Deadlines::QueuePosition));
  return {footprint_ + indexes, sorting, aside_bytes_};
}

size_t Data::pooled_bytes() const { return arena_->pools().held(); }

// A copy-on-write fork uses only one pool, because it is small and never defragmented.
BlockPool* Data::BlocksOf(std::string_view key) {
  return arena_->pools().Of(base_ != nullptr ? 0 : PartOf(key));
}

size_t Data::TableOf(std::string_view key) const {
  return tables_.size() == 1 ? 0 : TableOfHash(OrderOf(key));
}

size_t Data::TableOfHash(uint64_t order) const {
  return tables_.size() == 1 ? 0 : order >> (64 - kTableBits);
}

void Data::Spread() {
  std::vector<Table> few(kTables);
  few.swap(tables_);
  for (const Slot& slot : few[0]) {
    tables_[TableOf(slot.item->key())].insert(slot);
  }
}

const Data::Slot* Data::SlotOf(size_t table, std::string_view key) const {
  const auto at = tables_[table].find(Absl(key));
  return at == tables_[table].end() ? nullptr : &*at;
}

const Item* Data::Find(std::string_view key) const {
  const Slot* slot = SlotOf(TableOf(key), key);
  return slot == nullptr ? nullptr : slot->item;
}

const Item* Data::Below(std::string_view key) const {
  if (base_ == nullptr) return nullptr;
  if (covered_ != nullptr && covered_->contains(Absl(key))) return nullptr;
  return base_->Find(key);
}

void Data::Cover(std::string_view key) {
  if (covered_ == nullptr) covered_ = std::make_unique<KeySet>();
  covered_->insert(std::string(key));
}

LogIndex Data::Store(size_t table, const Slot* slot, Item* item) {
  const Item* former = slot == nullptr ? Below(item->key()) : slot->item;
  const LogIndex before = former == nullptr ? 0 : former->version().mod_index;
  if (former == nullptr) ++size_;
  if (former != nullptr) Uncount(*former, slot != nullptr);
  Count(*item);
  if (slot != nullptr) {
    if (base_ == nullptr) arena_->Of(item->key()).ordered->Move(*slot->item, item);
    Drop(table, std::exchange(slot->item, item));
    return before;
  }
  // Loading a snapshot fills the tables in order, so size this table like the previous one.
  if (table > 0 && tables_[table].capacity() == 0)
    tables_[table].reserve(tables_[table - 1].size());
  tables_[table].insert(Slot{item});
  if (base_ == nullptr) arena_->Of(item->key()).ordered->Add(item);
  if (tables_.size() == 1 && tables_[0].size() > kFewKeys) Spread();
  return before;
}

LogIndex Data::StoreAndDefragment(size_t table, const Slot* slot, Item* item) {
  const LogIndex before = Store(table, slot, item);
  if (base_ != nullptr) return before;
  for (size_t owed = arena_->pools().MovesOwedFor(item->Footprint()); owed > 0; --owed) MoveItems();
  return before;
}

void Data::Detach(const Item& item) {
  if (refs_ == nullptr || item.text().size() < kMinReferredBytes) return;
  refs_->Detach(item.key(), item.text());
}

void Data::Count(const Item& item) {
  hash_ += item.Hash();
  footprint_ += item.Footprint();
  bytes_ += item.key().size() + item.text().size();
  if (!item.expires()) return;
  ++expiring_;
  arena_->Of(item.key()).Expiring().Add(item);
}

void Data::Uncount(const Item& item, bool own) {
  hash_ -= item.Hash();
  footprint_ -= item.Footprint();
  bytes_ -= item.key().size() + item.text().size();
  if (!item.expires()) return;
  --expiring_;
  if (own) arena_->Of(item.key()).Expiring().Remove(item);
}

bool Data::Frozen(size_t table, const Item& item) const {
  return copy_.has_value() && table >= copy_->table && item.epoch() != epoch_;
}

void Data::Drop(size_t table, Item* item) {
  if (!Frozen(table, *item)) return item->Delete(BlocksOf(item->key()));
  aside_bytes_ += item->Footprint();
  copy_->aside[table].Push(item);
}

void Data::BeginTable() {
  const size_t table = copy_->table;
  const auto add = [&](const Item& item) {
    if (Frozen(table, item)) copy_->items.emplace_back(OrderOf(item.key()), &item);
  };
  // Prefetch the items, because cache misses would otherwise take most of a snapshot's time.
  for (const Slot& slot : tables_[table]) slot.Prefetch();
  for (const Slot& slot : tables_[table]) add(*slot.item);
  copy_->aside[table].ForEach(add);
  std::sort(copy_->items.begin(), copy_->items.end(), [](const auto& a, const auto& b) {
    return a.first != b.first ? a.first < b.first : a.second->key() < b.second->key();
  });
  copy_->begun = true;
}

void Data::EndTable() {
  // An item may have got a new TTL after it was copied. Forget its original version, or another
  // item that later gets the same address would be copied with that version.
  for (const auto& [order, item] : copy_->items) copy_->versions.erase(item);
  Discard(&copy_->aside[copy_->table]);
  copy_->items.clear();
  copy_->given = 0;
  copy_->begun = false;
  ++copy_->table;
}

void Data::Discard(ItemList* items) {
  if (!items->empty()) garbage_.push_back(std::exchange(*items, {}));
}

void Data::Sweep(size_t max) {
  for (; max > 0 && !garbage_.empty(); --max) {
    if (garbage_.back().empty()) {
      garbage_.pop_back();
    } else {
      Item* const item = garbage_.back().Pop();
      aside_bytes_ -= item->Footprint();
      item->Delete(BlocksOf(item->key()));
    }
  }
}

}  // namespace tidemark::kv
