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

constexpr auto kBytesLess = [](const SortKey& a, const SortKey& b) { return a.BytesBefore(b); };

// Loops prefetch keys this many items ahead.
constexpr size_t kAhead = 16;

void PrefetchKey(const void* item) {
  __builtin_prefetch(item);
  __builtin_prefetch(static_cast<const char*>(item) + 63);  // the key may be in the next cache line
}

constexpr size_t kWorthAThread = 16'384;

// Partitions `entries` around a sampled median, and returns the size of the lower part. The loop is
// branchless, because a branch would be mispredicted half of the time.
size_t PartitionByBytes(absl::Span<SortKey> entries) {
  std::array<SortKey, 5> sample;
  for (size_t i = 0; i < sample.size(); ++i)
    sample[i] = entries[i * entries.size() / sample.size()];
  std::sort(sample.begin(), sample.end(), kBytesLess);
  const auto number = [](const SortKey& entry) {
    return __uint128_t{entry.high} << 64 | entry.low;
  };
  const __uint128_t pivot = number(sample[sample.size() / 2]);
  SortKey* lower_end = entries.data();
  for (SortKey& entry : entries) {
    const SortKey moved = entry;
    entry = *lower_end;
    *lower_end = moved;
    lower_end += number(moved) < pivot;
  }
  return lower_end - entries.data();
}

}  // namespace

void OrderedKeys::Prefetch(absl::Span<const SortKey> entries, size_t at) const {
  if (at + 2 * kAhead < entries.size())
    __builtin_prefetch(&cells_[entries[at + 2 * kAhead].handle]);
  if (at + kAhead < entries.size()) PrefetchKey(ItemOf(entries[at + kAhead]));
}

// --- Changes ---

uint32_t OrderedKeys::Reserve(Item* item) {
  if (free_ == kNoHandle) {
    const size_t handle = cells_.size();
    TM_ASSERT(handle <= Item::kMaxHandle);
    cells_.push_back({item});
    return static_cast<uint32_t>(handle);
  }
  const uint32_t handle = std::exchange(free_, cells_[free_].next_free);
  cells_[handle].item = item;
  return handle;
}

void OrderedKeys::Add(Item* item) {
  item->set_handle(Reserve(item));
  if (!loading_) Insert(*item);
}

void OrderedKeys::Move(const Item& former, Item* item) {
  item->set_handle(former.handle());
  cells_[item->handle()].item = item;
}

void OrderedKeys::Remove(const Item& item) {
  if (!loading_) Erase(item);
  cells_[item.handle()].next_free = std::exchange(free_, item.handle());
}

void OrderedKeys::Insert(const Item& item) {
  const std::string_view key = item.key();
  auto leaf = leaves_.upper_bound(key);
  if (leaf != leaves_.begin()) {
    --leaf;
  } else {
    Leaf first = leaves_.empty() ? Leaf() : std::move(leaves_.extract(leaf).mapped());
    leaf = leaves_.emplace_hint(leaves_.begin(), key, std::move(first));
  }
  if (leaf->second.entries.size() == kMaxLeafSize) {
    const auto upper = Split(leaf);
    if (!KeyBefore(key, upper->first)) leaf = upper;
  }
  auto& [entries, prefix] = leaf->second;
  const auto at = static_cast<ptrdiff_t>(Search(leaf->second, {key}));
  entries.insert(entries.begin() + at, SortKey::After(prefix, key, item.handle()));
}

void OrderedKeys::Erase(const Item& item) {
  auto leaf = leaves_.upper_bound(item.key());
  TM_ASSERT(leaf != leaves_.begin());
  std::vector<SortKey>& entries = (--leaf)->second.entries;
  const size_t at = Search(leaf->second, {item.key()});
  TM_ASSERT(at < entries.size() && entries[at].handle == item.handle());
  entries.erase(entries.begin() + static_cast<ptrdiff_t>(at));
  if (entries.empty()) {
    leaves_.erase(leaf);
  } else if (entries.size() <= kMaxLeafSize / 4) {
    MergeWithNextIfSmall(leaf);
    if (leaf != leaves_.begin()) MergeWithNextIfSmall(std::prev(leaf));
  }
}

void OrderedKeys::MergeWithNextIfSmall(Leaves::iterator leaf) {
  const auto next = std::next(leaf);
  if (next == leaves_.end()) return;
  std::vector<SortKey>& entries = leaf->second.entries;
  const std::vector<SortKey>& added = next->second.entries;
  if (entries.size() + added.size() > kMaxLeafSize * 3 / 4) return;
  entries.insert(entries.end(), added.begin(), added.end());
  leaves_.erase(next);
  UpdatePrefix(&leaf->second, /*merged=*/true);
}

OrderedKeys::Leaves::iterator OrderedKeys::Split(Leaves::iterator leaf) {
  Leaf& lower = leaf->second;
  Leaf upper{{lower.entries.begin() + kMaxLeafSize / 2, lower.entries.end()}, lower.prefix};
  lower.entries.resize(kMaxLeafSize / 2);
  lower.entries.shrink_to_fit();  // with ascending inserts, the spare capacity would stay unused
  UpdatePrefix(&lower);
  UpdatePrefix(&upper);
  const std::string_view separator = KeyOf(upper.entries.front());
  return leaves_.emplace_hint(std::next(leaf), separator, std::move(upper));
}

void OrderedKeys::UpdatePrefix(Leaf* leaf, bool merged) const {
  std::vector<SortKey>& entries = leaf->entries;
  const std::string_view prefix = CommonPrefix(KeyOf(entries.front()), KeyOf(entries.back()));
  if (prefix == leaf->prefix && !merged) return;
  leaf->prefix = prefix;
  for (const SortKey& entry : entries) PrefetchKey(ItemOf(entry));
  for (SortKey& entry : entries) entry = SortKey::After(prefix, KeyOf(entry), entry.handle);
}

// --- Loading ---

// Estimates the keys' common prefix from a sample. A key that lacks the prefix is still sorted
// correctly, only more slowly.
std::string_view OrderedKeys::LikelyPrefix(const std::vector<bool>& is_free) const {
  constexpr size_t kSamples = 1'000;
  std::string_view first;
  size_t bytes = SIZE_MAX;
  for (size_t handle = 0; handle < cells_.size(); handle += cells_.size() / kSamples + 1) {
    if (is_free[handle]) continue;
    const std::string_view key = cells_[handle].item->key();
    if (first.empty()) first = key;
    bytes = std::min(bytes, CommonPrefix(first, key).size());
  }
  return CommonPrefix(first, first).substr(0, bytes);
}

// Sorts the loaded items into leaves. All leaves initially get the same `prefix`, which saves a
// pass over the items. A leaf computes its own prefix when it is split or merged.
void OrderedKeys::EndLoad(RunBoth run_both) {
  TM_ASSERT(loading_ && leaves_.empty());
  loading_ = false;
  std::vector<bool> is_free(cells_.size());
  for (uint32_t at = free_; at != kNoHandle; at = cells_[at].next_free) is_free[at] = true;
  const std::string prefix(LikelyPrefix(is_free));
  std::vector<SortKey> entries(cells_.size());
  RunEach(run_both, 0, entries.size() / kWorthAThread + 1, [&](size_t share) {
    const size_t end = std::min((share + 1) * kWorthAThread, entries.size());
    for (auto handle = static_cast<uint32_t>(share * kWorthAThread); handle < end; ++handle) {
      // A free cell holds no pointer, but prefetching an invalid address is harmless.
      if (handle + kAhead < end) PrefetchKey(cells_[handle + kAhead].item);
      entries[handle] = is_free[handle]
                            ? SortKey{.handle = handle}
                            : SortKey::After(prefix, cells_[handle].item->key(), handle);
    }
  });
  std::vector<SortKey> without_bytes;
  std::erase_if(entries, [&](const SortKey& entry) {
    if (!entry.has_bytes() && !is_free[entry.handle]) without_bytes.push_back(entry);
    return !entry.has_bytes();
  });
  Sort(absl::MakeSpan(entries), prefix.size(), run_both);
  for (size_t at = 0; at < entries.size(); at += kMaxLeafSize) {
    const absl::Span<const SortKey> part = absl::MakeSpan(entries).subspan(at, kMaxLeafSize);
    leaves_.emplace_hint(leaves_.end(), KeyOf(part.front()),
                         Leaf{{part.begin(), part.end()}, prefix});
  }
  for (const SortKey& entry : without_bytes) Insert(*ItemOf(entry));
}

// Sorts by the cached key bytes, then sorts ties by the next bytes. Each round reads an item once,
// whereas comparing whole keys would read it about twenty times.
void OrderedKeys::Sort(absl::Span<SortKey> entries, size_t from, RunBoth run_both) const {
  constexpr size_t kFew = 8;
  constexpr size_t kDeepest = 20 * SortKey::kBytes;
  constexpr size_t kWorthPartitioning = 32;
  if (entries.size() >= kWorthPartitioning) {
    const size_t lower = PartitionByBytes(entries);
    // If the partition is very unbalanced, fall back to std::sort, which has no quadratic worst
    // case.
    if (std::min(lower, entries.size() - lower) > entries.size() / 64) {
      const RunBoth run = entries.size() >= kWorthAThread ? run_both : RunInTurn;
      return run([&] { Sort(entries.first(lower), from, run); },
                 [&] { Sort(entries.subspan(lower), from, run); });
    }
  }
  if (!std::is_sorted(entries.begin(), entries.end(), kBytesLess)) {
    std::sort(entries.begin(), entries.end(), kBytesLess);
  }
  while (!entries.empty()) {
    const SortKey first = entries.front();
    size_t count = 1;
    while (count < entries.size() && first.SameBytes(entries[count])) ++count;
    const absl::Span<SortKey> alike = entries.first(count);
    entries.remove_prefix(count);
    if (count == 1) continue;
    if (count <= kFew || from >= kDeepest) {
      std::sort(alike.begin(), alike.end(),
                [&](const SortKey& a, const SortKey& b) { return KeyBefore(KeyOf(a), KeyOf(b)); });
      continue;
    }
    for (size_t i = 0; i < count; ++i) {
      Prefetch(alike, i);
      alike[i] = SortKey::Of(KeyOf(alike[i]), alike[i].handle, from + SortKey::kBytes);
    }
    Sort(alike, from + SortKey::kBytes, run_both);
    for (SortKey& one : alike) one = {first.high, first.low, one.handle};
  }
}

// --- Searches ---

bool OrderedKeys::Bound::Follows(std::string_view other) const {
  if (kind == Kind::kAfter) return !KeyBefore(key, other);
  return KeyBefore(other, key) || (kind == Kind::kAfterPrefix && HasKeyPrefix(other, key));
}

size_t OrderedKeys::Search(const Leaf& leaf, const Bound& bound) const {
  const bool is_at_key = bound.kind != Bound::Kind::kAfterPrefix;
  const SortKey sought = is_at_key ? SortKey::After(leaf.prefix, bound.key, 0) : SortKey();
  const auto is_before = [&](const SortKey& entry) {
    return entry.Decides(sought) ? entry.BytesBefore(sought) : bound.Follows(KeyOf(entry));
  };
  return std::ranges::partition_point(leaf.entries, is_before) - leaf.entries.begin();
}

OrderedKeys::Position OrderedKeys::Seek(const Bound& bound) const {
  const auto next = leaves_.lower_bound(bound);
  if (next == leaves_.begin()) return {next};
  const auto leaf = std::prev(next);
  const size_t at = Search(leaf->second, bound);
  return at < leaf->second.entries.size() ? Position{leaf, at} : Position{next};
}

Item* OrderedKeys::First() const {
  return leaves_.empty() ? nullptr : ItemOf(leaves_.begin()->second.entries.front());
}

std::pair<OrderedKeys::Position, OrderedKeys::Position> OrderedKeys::RangeOf(
    const Scan& scan) const {
  const auto before = [this](const Position& a, const Position& b) {
    if (a.leaf == b.leaf) return a.at < b.at;
    if (a.leaf == leaves_.end()) return false;
    return b.leaf == leaves_.end() || KeyBefore(a.leaf->first, b.leaf->first);
  };
  Position begin{leaves_.begin()};
  Position end{leaves_.end()};
  if (!scan.prefix.empty()) {
    begin = Seek({scan.prefix});
    end = Seek({scan.prefix, Bound::Kind::kAfterPrefix});
  }
  if (!scan.start.empty()) begin = std::max(begin, Seek({scan.start}), before);
  if (!scan.end.empty()) end = std::min(end, Seek({scan.end}), before);
  if (!scan.after.empty() && scan.reverse) {
    end = std::min(end, Seek({scan.after}), before);
  } else if (!scan.after.empty()) {
    begin = std::max(begin, Seek({scan.after, Bound::Kind::kAfter}), before);
  }
  return {std::min(begin, end, before), end};
}

template <typename Visit>
bool OrderedKeys::Walk(const Scan& scan, size_t max, const Visit& visit) const {
  auto [begin, end] = RangeOf(scan);
  for (; max > 0 && begin != end; --max) {
    if (scan.reverse) {
      if (end.at == 0) end.at = (--end.leaf)->second.entries.size();
      visit(end.leaf->second.entries[--end.at]);
    } else {
      visit(begin.leaf->second.entries[begin.at]);
      if (++begin.at == begin.leaf->second.entries.size()) begin = {std::next(begin.leaf)};
    }
  }
  return begin != end;
}

void OrderedKeys::Select(const Scan& scan, size_t max, std::vector<const Item*>* items) const {
  Walk(scan, max - items->size(), [&](const SortKey& entry) { items->push_back(ItemOf(entry)); });
}

void OrderedKeys::Count(const Scan& scan, size_t max, KeyCount* counted) const {
  size_t count = 0;
  const SortKey* last = nullptr;
  counted->more |= Walk(scan, max - counted->count, [&](const SortKey& entry) {
    ++count;
    last = &entry;
  });
  counted->count += count;
  if (last != nullptr) counted->last = ItemOf(*last);
}

}  // namespace tidemark::kv
