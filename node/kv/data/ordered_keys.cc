#include "node/kv/data/ordered_keys.h"

#include <algorithm>
#include <array>
#include <iterator>

#include "common/base/assert.h"
#include "protocol/key_order.h"

namespace tidemark::kv {

using protocol::HasKeyPrefix;
using protocol::Scan;

namespace {

constexpr size_t kMaxLeafSize = 128;

constexpr auto kBytesLess = [](const SortKey& a, const SortKey& b) { return a.BytesLess(b); };

// Loops prefetch keys this many items ahead.
constexpr size_t kPrefetchDistance = 16;

void PrefetchKey(const void* item) {
  __builtin_prefetch(item);
  __builtin_prefetch(static_cast<const char*>(item) + 63);  // the key may be in the next cache line
}

constexpr size_t kMinEntriesForThread = 16'384;

// Partitions `entries` around a sampled median, and returns the size of the lower part. The loop is
// branchless, because a branch would be mispredicted half of the time.
size_t PartitionByBytes(std::span<SortKey> entries) {
  std::array<SortKey, 5> sample;
  for (size_t i = 0; i < sample.size(); ++i) {
    sample[i] = entries[i * entries.size() / sample.size()];
  }
  std::ranges::sort(sample, kBytesLess);
  const auto as_integer = [](const SortKey& entry) {
    return __uint128_t{entry.high} << 64 | entry.low;
  };
  const __uint128_t pivot = as_integer(sample[sample.size() / 2]);
  SortKey* lower_end = entries.data();
  for (SortKey& entry : entries) {
    const SortKey moved = entry;
    entry = *lower_end;
    *lower_end = moved;
    lower_end += as_integer(moved) < pivot;
  }
  return lower_end - entries.data();
}

}  // namespace

void OrderedKeys::Prefetch(std::span<const SortKey> entries, size_t index) const {
  if (index + 2 * kPrefetchDistance < entries.size()) {
    __builtin_prefetch(&handle_slots_[entries[index + 2 * kPrefetchDistance].handle]);
  }
  if (index + kPrefetchDistance < entries.size()) {
    PrefetchKey(ItemOf(entries[index + kPrefetchDistance]));
  }
}

// --- Changes ---

uint32_t OrderedKeys::AllocateHandle(Item* item) {
  if (first_free_handle_ == kNoHandle) {
    const size_t handle = handle_slots_.size();
    TM_ASSERT(handle <= Item::kMaxHandle);
    handle_slots_.push_back({item});
    return static_cast<uint32_t>(handle);
  }
  const uint32_t handle =
      std::exchange(first_free_handle_, handle_slots_[first_free_handle_].next_free);
  handle_slots_[handle].item = item;
  return handle;
}

void OrderedKeys::Add(Item* item) {
  item->set_handle(AllocateHandle(item));
  if (!is_loading_) InsertIntoLeaf(*item);
}

void OrderedKeys::Replace(const Item& old_item, Item* item) {
  item->set_handle(old_item.handle());
  handle_slots_[item->handle()].item = item;
}

void OrderedKeys::Remove(const Item& item) {
  if (!is_loading_) EraseFromLeaf(item);
  handle_slots_[item.handle()].next_free = std::exchange(first_free_handle_, item.handle());
}

void OrderedKeys::InsertIntoLeaf(const Item& item) {
  const std::string_view key = item.key();
  auto leaf = leaves_.upper_bound(key);
  if (leaf != leaves_.begin()) {
    --leaf;
  } else {
    Leaf first = leaves_.empty() ? Leaf() : std::move(leaves_.extract(leaf).mapped());
    leaf = leaves_.emplace_hint(leaves_.begin(), key, std::move(first));
  }
  if (leaf->second.entries.size() == kMaxLeafSize) {
    const auto upper = SplitLeaf(leaf);
    if (!StrictKeyLess(key, upper->first)) leaf = upper;
  }
  auto& [entries, prefix] = leaf->second;
  const auto index = static_cast<ptrdiff_t>(LowerBoundInLeaf(leaf->second, {key}));
  entries.insert(entries.begin() + index, SortKey::FromKeySuffix(prefix, key, item.handle()));
}

void OrderedKeys::EraseFromLeaf(const Item& item) {
  auto leaf = leaves_.upper_bound(item.key());
  TM_ASSERT(leaf != leaves_.begin());
  std::vector<SortKey>& entries = (--leaf)->second.entries;
  const size_t index = LowerBoundInLeaf(leaf->second, {item.key()});
  TM_ASSERT(index < entries.size() && entries[index].handle == item.handle());
  entries.erase(entries.begin() + static_cast<ptrdiff_t>(index));
  if (entries.empty()) {
    leaves_.erase(leaf);
  } else if (entries.size() <= kMaxLeafSize / 4) {
    MergeWithNextIfSmall(leaf);
    if (leaf != leaves_.begin()) MergeWithNextIfSmall(std::prev(leaf));
  }
}

void OrderedKeys::MergeWithNextIfSmall(Leaves::iterator leaf) {
  const auto next_leaf = std::next(leaf);
  if (next_leaf == leaves_.end()) return;
  std::vector<SortKey>& entries = leaf->second.entries;
  const std::vector<SortKey>& next_entries = next_leaf->second.entries;
  if (entries.size() + next_entries.size() > kMaxLeafSize * 3 / 4) return;
  entries.append_range(next_entries);
  leaves_.erase(next_leaf);
  UpdatePrefix(&leaf->second, /*was_merged=*/true);
}

OrderedKeys::Leaves::iterator OrderedKeys::SplitLeaf(Leaves::iterator leaf) {
  Leaf& lower = leaf->second;
  Leaf upper{{lower.entries.begin() + kMaxLeafSize / 2, lower.entries.end()}, lower.prefix};
  lower.entries.resize(kMaxLeafSize / 2);
  lower.entries.shrink_to_fit();  // with ascending inserts, the spare capacity would stay unused
  UpdatePrefix(&lower);
  UpdatePrefix(&upper);
  const std::string_view separator = KeyOf(upper.entries.front());
  return leaves_.emplace_hint(std::next(leaf), separator, std::move(upper));
}

void OrderedKeys::UpdatePrefix(Leaf* leaf, bool was_merged) const {
  std::vector<SortKey>& entries = leaf->entries;
  const std::string_view prefix = CommonPrefix(KeyOf(entries.front()), KeyOf(entries.back()));
  if (prefix == leaf->prefix && !was_merged) return;
  leaf->prefix = prefix;
  for (const SortKey& entry : entries) PrefetchKey(ItemOf(entry));
  for (SortKey& entry : entries) entry = SortKey::FromKeySuffix(prefix, KeyOf(entry), entry.handle);
}

// --- Loading ---

// Estimates the keys' common prefix from a sample. A key that lacks the prefix is still sorted
// correctly, only more slowly.
std::string_view OrderedKeys::EstimateCommonPrefix(const std::vector<bool>& is_free) const {
  constexpr size_t kSamples = 1'000;
  std::string_view first_key;
  size_t prefix_bytes = SIZE_MAX;
  for (size_t handle = 0; handle < handle_slots_.size();
       handle += handle_slots_.size() / kSamples + 1) {
    if (is_free[handle]) continue;
    const std::string_view key = handle_slots_[handle].item->key();
    if (first_key.empty()) first_key = key;
    prefix_bytes = std::min(prefix_bytes, CommonPrefix(first_key, key).size());
  }
  return CommonPrefix(first_key, first_key).substr(0, prefix_bytes);
}

// Sorts the loaded items into leaves. All leaves initially get the same `prefix`, which saves a
// pass over the items. A leaf computes its own prefix when it is split or merged.
void OrderedKeys::EndLoad(RunBoth run_both) {
  TM_ASSERT(is_loading_ && leaves_.empty());
  is_loading_ = false;
  std::vector<bool> is_free(handle_slots_.size());
  for (uint32_t index = first_free_handle_; index != kNoHandle;
       index = handle_slots_[index].next_free) {
    is_free[index] = true;
  }
  const std::string prefix(EstimateCommonPrefix(is_free));
  std::vector<SortKey> entries(handle_slots_.size());
  ParallelFor(run_both, 0, entries.size() / kMinEntriesForThread + 1, [&](size_t shard) {
    const size_t end = std::min((shard + 1) * kMinEntriesForThread, entries.size());
    for (auto handle = static_cast<uint32_t>(shard * kMinEntriesForThread); handle < end;
         ++handle) {
      // A free slot holds no pointer, but prefetching an invalid address is harmless.
      if (handle + kPrefetchDistance < end) {
        PrefetchKey(handle_slots_[handle + kPrefetchDistance].item);
      }
      entries[handle] = is_free[handle] ? SortKey{.handle = handle}
                                        : SortKey::FromKeySuffix(
                                              prefix, handle_slots_[handle].item->key(), handle);
    }
  });
  std::vector<SortKey> uncached_entries;
  std::erase_if(entries, [&](const SortKey& entry) {
    if (!entry.has_cached_bytes() && !is_free[entry.handle]) uncached_entries.push_back(entry);
    return !entry.has_cached_bytes();
  });
  SortEntries(entries, prefix.size(), run_both);
  for (size_t index = 0; index < entries.size(); index += kMaxLeafSize) {
    const std::span<const SortKey> leaf_entries =
        std::span(entries).subspan(index, std::min(kMaxLeafSize, entries.size() - index));
    leaves_.emplace_hint(leaves_.end(), KeyOf(leaf_entries.front()),
                         Leaf{{leaf_entries.begin(), leaf_entries.end()}, prefix});
  }
  for (const SortKey& entry : uncached_entries) InsertIntoLeaf(*ItemOf(entry));
}

// Sorts by the cached key bytes, then sorts ties by the next bytes. Each round reads an item once,
// whereas comparing whole keys would read it about twenty times.
void OrderedKeys::SortEntries(std::span<SortKey> entries, size_t key_offset,
                              RunBoth run_both) const {
  constexpr size_t kMaxTiesToCompare = 8;
  constexpr size_t kMaxCachedKeyOffset = 20 * SortKey::kCachedBytes;
  constexpr size_t kMinSizeToPartition = 32;
  if (entries.size() >= kMinSizeToPartition) {
    const size_t lower_count = PartitionByBytes(entries);
    // If the partition is very unbalanced, fall back to std::sort, which has no quadratic worst
    // case.
    if (std::min(lower_count, entries.size() - lower_count) > entries.size() / 64) {
      const RunBoth run_halves =
          entries.size() >= kMinEntriesForThread ? run_both : RunSequentially;
      return run_halves([&] { SortEntries(entries.first(lower_count), key_offset, run_halves); },
                        [&] { SortEntries(entries.subspan(lower_count), key_offset, run_halves); });
    }
  }
  if (!std::ranges::is_sorted(entries, kBytesLess)) {
    std::ranges::sort(entries, kBytesLess);
  }
  while (!entries.empty()) {
    const SortKey first = entries.front();
    size_t tie_count = 1;
    while (tie_count < entries.size() && first.HasSameBytes(entries[tie_count])) ++tie_count;
    const std::span<SortKey> ties = entries.first(tie_count);
    entries = entries.subspan(tie_count);
    if (tie_count == 1) continue;
    if (tie_count <= kMaxTiesToCompare || key_offset >= kMaxCachedKeyOffset) {
      std::ranges::sort(ties, [&](const SortKey& a, const SortKey& b) {
        return StrictKeyLess(KeyOf(a), KeyOf(b));
      });
      continue;
    }
    for (size_t i = 0; i < tie_count; ++i) {
      Prefetch(ties, i);
      ties[i] =
          SortKey::FromKey(KeyOf(ties[i]), ties[i].handle, key_offset + SortKey::kCachedBytes);
    }
    SortEntries(ties, key_offset + SortKey::kCachedBytes, run_both);
    for (SortKey& entry : ties) entry = {first.high, first.low, entry.handle};
  }
}

// --- Searches ---

bool OrderedKeys::Bound::ComesAfter(std::string_view other_key) const {
  if (kind == Kind::kAfter) return !StrictKeyLess(key, other_key);
  return StrictKeyLess(other_key, key) ||
         (kind == Kind::kAfterPrefix && HasKeyPrefix(other_key, key));
}

size_t OrderedKeys::LowerBoundInLeaf(const Leaf& leaf, const Bound& bound) const {
  const bool is_at_key = bound.kind != Bound::Kind::kAfterPrefix;
  const SortKey bound_sort_key =
      is_at_key ? SortKey::FromKeySuffix(leaf.prefix, bound.key, 0) : SortKey();
  const auto is_before = [&](const SortKey& entry) {
    return entry.CanOrderAgainst(bound_sort_key) ? entry.BytesLess(bound_sort_key)
                                                 : bound.ComesAfter(KeyOf(entry));
  };
  return std::ranges::partition_point(leaf.entries, is_before) - leaf.entries.begin();
}

OrderedKeys::Position OrderedKeys::Seek(const Bound& bound) const {
  const auto next_leaf = leaves_.lower_bound(bound);
  if (next_leaf == leaves_.begin()) return {next_leaf};
  const auto leaf = std::prev(next_leaf);
  const size_t index = LowerBoundInLeaf(leaf->second, bound);
  return index < leaf->second.entries.size() ? Position{leaf, index} : Position{next_leaf};
}

Item* OrderedKeys::First() const {
  return leaves_.empty() ? nullptr : ItemOf(leaves_.begin()->second.entries.front());
}

std::pair<OrderedKeys::Position, OrderedKeys::Position> OrderedKeys::RangeOf(
    const Scan& scan) const {
  const auto is_before = [this](const Position& a, const Position& b) {
    if (a.leaf == b.leaf) return a.index < b.index;
    if (a.leaf == leaves_.end()) return false;
    return b.leaf == leaves_.end() || StrictKeyLess(a.leaf->first, b.leaf->first);
  };
  Position begin{leaves_.begin()};
  Position end{leaves_.end()};
  if (!scan.prefix.empty()) {
    begin = Seek({scan.prefix});
    end = Seek({scan.prefix, Bound::Kind::kAfterPrefix});
  }
  if (!scan.start.empty()) begin = std::max(begin, Seek({scan.start}), is_before);
  if (!scan.end.empty()) end = std::min(end, Seek({scan.end}), is_before);
  if (!scan.after.empty() && scan.reverse) {
    end = std::min(end, Seek({scan.after}), is_before);
  } else if (!scan.after.empty()) {
    begin = std::max(begin, Seek({scan.after, Bound::Kind::kAfter}), is_before);
  }
  return {std::min(begin, end, is_before), end};
}

template <typename Visit>
bool OrderedKeys::ForEachSelected(const Scan& scan, size_t max_items, const Visit& visit) const {
  auto [begin, end] = RangeOf(scan);
  for (; max_items > 0 && begin != end; --max_items) {
    if (scan.reverse) {
      if (end.index == 0) end.index = (--end.leaf)->second.entries.size();
      visit(end.leaf->second.entries[--end.index]);
    } else {
      visit(begin.leaf->second.entries[begin.index]);
      if (++begin.index == begin.leaf->second.entries.size()) begin = {std::next(begin.leaf)};
    }
  }
  return begin != end;
}

void OrderedKeys::Select(const Scan& scan, size_t max_items,
                         std::vector<const Item*>* items) const {
  ForEachSelected(scan, max_items - items->size(),
                  [&](const SortKey& entry) { items->push_back(ItemOf(entry)); });
}

void OrderedKeys::CountKeys(const Scan& scan, size_t max_items, KeyCount* key_count) const {
  size_t count = 0;
  const SortKey* last = nullptr;
  key_count->has_more |=
      ForEachSelected(scan, max_items - key_count->count, [&](const SortKey& entry) {
        ++count;
        last = &entry;
      });
  key_count->count += count;
  if (last != nullptr) key_count->last = ItemOf(*last);
}

}  // namespace tidemark::kv
