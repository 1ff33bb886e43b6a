#include "node/kv/ordered_keys.h"

#include <algorithm>
#include <array>

#include "common/base/assert.h"
#include "protocol/key_order.h"

namespace tidemark::kv {

using protocol::CompareKeys;
using protocol::HasKeyPrefix;
using protocol::IsStringKey;
using protocol::Scan;

namespace {

constexpr size_t kBytesInEntry = 12;
// Stands before the length and the text of a key that is no string. UTF-8 has no such byte.
constexpr char kNoString = '\xff';

// Whether the bytes of this text are in the order of the keys. Those of escapes are not.
bool SortsByItsBytes(std::string_view key) {
  if (!IsStringKey(key)) return key.size() <= UINT8_MAX;
  return key[1] != kNoString && key.find('\\') == std::string_view::npos;
}

template <typename Number>
Number BigEndianAt(const char* bytes) {
  Number number = 0;
  for (size_t i = 0; i < sizeof number; ++i) number = number << 8 | static_cast<uint8_t>(bytes[i]);
  return number;
}

constexpr auto kBytesLess = [](const auto& a, const auto& b) {
  return a.high != b.high ? a.high < b.high : a.low < b.low;
};
constexpr auto kBytesDiffer = [](const auto& a, const auto& b) {
  return a.high != b.high || a.low != b.low;
};
constexpr auto kBytesDecide = [](const auto& a, const auto& b) {
  return a.high != 0 && b.high != 0 && kBytesDiffer(a, b);
};

// How many items ahead of a loop their keys are fetched.
constexpr size_t kAhead = 16;

void PrefetchKey(const void* item) {
  __builtin_prefetch(item);
  __builtin_prefetch(static_cast<const char*>(item) + 63);  // it may be in the next cache line
}

}  // namespace

bool KeyBefore(std::string_view a, std::string_view b) {
  const int order = CompareKeys(a, b);
  return order != 0 ? order < 0 : a < b;
}

bool OrderedKeys::Less::operator()(const Entry& a, const Entry& b) const {
  if (kBytesDecide(a, b)) return kBytesLess(a, b);
  // Unless it is built for measurements, abseil compares each entry with itself.
  if (a.handle == b.handle || a.handle == keys->appended_) return false;
  return b.handle == keys->appended_ || KeyBefore(keys->ItemOf(a)->key(), keys->ItemOf(b)->key());
}

bool OrderedKeys::Less::operator()(const Entry& a, const SearchKey& b) const {
  if (kBytesDecide(a, b.bytes)) return kBytesLess(a, b.bytes);
  return KeyBefore(keys->ItemOf(a)->key(), b.key);
}

bool OrderedKeys::Less::operator()(const SearchKey& a, const Entry& b) const {
  if (kBytesDecide(a.bytes, b)) return kBytesLess(a.bytes, b);
  return KeyBefore(a.key, keys->ItemOf(b)->key());
}

bool OrderedKeys::Less::operator()(const Entry& a, const AfterPrefix& b) const {
  const std::string_view key = keys->ItemOf(a)->key();
  return KeyBefore(key, b.prefix) || HasKeyPrefix(key, b.prefix);
}

OrderedKeys::Entry OrderedKeys::EntryOf(std::string_view key, uint32_t handle, size_t from) {
  if (!SortsByItsBytes(key)) return {.handle = handle};
  std::array<char, kBytesInEntry> bytes{};
  if (IsStringKey(key)) {
    const std::string_view inside = key.substr(1, key.size() - 2);
    inside.copy(bytes.data(), bytes.size(), std::min(from, inside.size()));
  } else if (from == 0) {
    bytes[0] = kNoString;
    bytes[1] = static_cast<char>(key.size());
    key.copy(bytes.data() + 2, bytes.size() - 2);
  } else {
    key.copy(bytes.data(), bytes.size(), std::min(from - 2, key.size()));
  }
  return {BigEndianAt<uint64_t>(bytes.data()), BigEndianAt<uint32_t>(bytes.data() + 8), handle};
}

OrderedKeys::OrderedKeys(BlockPool* nodes) : tree_(*NewPooledSet<Entry>(nodes, Less{this})) {}

void OrderedKeys::Add(Item* item) {
  if (free_ == kNoHandle) {
    TM_ASSERT(cells_.size() <= Item::kMaxHandle);
    item->set_handle(static_cast<uint32_t>(cells_.size()));
    cells_.emplace_back();
  } else {
    item->set_handle(std::exchange(free_, cells_[free_].next_free));
  }
  cells_[item->handle()].item = item;
  if (loading_) return;
  const bool is_new = tree_.insert(EntryOf(item->key(), item->handle())).second;
  TM_ASSERT(is_new);
}

void OrderedKeys::Move(const Item& former, Item* item) {
  item->set_handle(former.handle());
  cells_[item->handle()].item = item;
}

void OrderedKeys::Remove(const Item& item) {
  if (!loading_) {
    const auto at = tree_.lower_bound(Seek(item.key()));
    TM_ASSERT(at != tree_.end() && at->handle == item.handle());
    tree_.erase(at);
  }
  cells_[item.handle()].next_free = std::exchange(free_, item.handle());
}

void OrderedKeys::EndLoad(RunBoth run_both) {
  TM_ASSERT(loading_ && tree_.empty());
  loading_ = false;
  std::vector<bool> is_free(cells_.size());
  for (uint32_t at = free_; at != kNoHandle; at = cells_[at].next_free) is_free[at] = true;
  std::vector<Entry> entries;
  std::vector<Entry> without_bytes;
  entries.reserve(cells_.size());
  for (uint32_t handle = 0; handle < cells_.size(); ++handle) {
    // Fetching a free cell's number as an address is harmless.
    if (handle + kAhead < cells_.size()) PrefetchKey(cells_[handle + kAhead].item);
    if (is_free[handle]) continue;
    const Entry entry = EntryOf(cells_[handle].item->key(), handle);
    (entry.high != 0 ? entries : without_bytes).push_back(entry);
  }
  Sort(absl::MakeSpan(entries), 0, run_both);
  for (const Entry& entry : entries) {
    appended_ = entry.handle;
    tree_.insert(tree_.end(), entry);
  }
  appended_ = kNoHandle;
  for (const Entry& entry : without_bytes) tree_.insert(entry);
}

void OrderedKeys::Prefetch(absl::Span<const Entry> entries, size_t at) const {
  if (at + 2 * kAhead >= entries.size()) return;
  __builtin_prefetch(&cells_[entries[at + 2 * kAhead].handle]);
  PrefetchKey(ItemOf(entries[at + kAhead]));
}

// Many keys begin alike. Each round reads their items once, where comparing them would read each
// some twenty times.
void OrderedKeys::Sort(absl::Span<Entry> entries, size_t from, RunBoth run_both) const {
  constexpr size_t kFew = 8;
  constexpr size_t kDeepest = 20 * kBytesInEntry;
  constexpr size_t kWorthAThread = 10'000;
  if (run_both != RunInTurn && entries.size() >= kWorthAThread) {
    Entry* const median = entries.begin() + entries.size() / 2;
    std::nth_element(entries.begin(), median, entries.end(), kBytesLess);
    const auto is_lower = [&](const Entry& entry) { return kBytesLess(entry, *median); };
    const size_t lower = std::partition(entries.begin(), median, is_lower) - entries.begin();
    if (lower > 0) {
      return run_both([&] { Sort(entries.first(lower), from, RunInTurn); },
                      [&] { Sort(entries.subspan(lower), from, RunInTurn); });
    }
  }
  if (!std::is_sorted(entries.begin(), entries.end(), kBytesLess)) {
    std::sort(entries.begin(), entries.end(), kBytesLess);
  }
  while (!entries.empty()) {
    const Entry first = entries.front();
    size_t count = 1;
    while (count < entries.size() && !kBytesDiffer(first, entries[count])) ++count;
    const absl::Span<Entry> alike = entries.first(count);
    entries.remove_prefix(count);
    if (count <= kFew || from >= kDeepest) {
      std::sort(alike.begin(), alike.end(), Less{this});
      continue;
    }
    for (size_t i = 0; i < count; ++i) {
      Prefetch(alike, i);
      alike[i] = EntryOf(ItemOf(alike[i])->key(), alike[i].handle, from + kBytesInEntry);
    }
    Sort(alike, from + kBytesInEntry, run_both);
    for (Entry& one : alike) one = {first.high, first.low, one.handle};
  }
}

std::pair<OrderedKeys::Tree::const_iterator, OrderedKeys::Tree::const_iterator>
OrderedKeys::RangeOf(const Scan& scan) const {
  const auto before = [this](Tree::const_iterator a, Tree::const_iterator b) {
    return a != tree_.end() && (b == tree_.end() || Less{this}(*a, *b));
  };
  auto begin = tree_.begin();
  auto end = tree_.end();
  if (!scan.prefix.empty()) {
    begin = tree_.lower_bound(Seek(scan.prefix));
    end = tree_.lower_bound(AfterPrefix{scan.prefix});
  }
  if (!scan.start.empty()) begin = std::max(begin, tree_.lower_bound(Seek(scan.start)), before);
  if (!scan.end.empty()) end = std::min(end, tree_.lower_bound(Seek(scan.end)), before);
  if (!scan.after.empty() && scan.reverse) {
    end = std::min(end, tree_.lower_bound(Seek(scan.after)), before);
  } else if (!scan.after.empty()) {
    begin = std::max(begin, tree_.upper_bound(Seek(scan.after)), before);
  }
  return {std::min(begin, end, before), end};
}

template <typename Visit>
bool OrderedKeys::Walk(const Scan& scan, size_t max, const Visit& visit) const {
  auto [begin, end] = RangeOf(scan);
  for (; max > 0 && begin != end; --max) visit(scan.reverse ? *--end : *begin++);
  return begin != end;
}

void OrderedKeys::Select(const Scan& scan, size_t max, std::vector<const Item*>* items) const {
  Walk(scan, max - items->size(), [&](const Entry& entry) { items->push_back(ItemOf(entry)); });
}

void OrderedKeys::Count(const Scan& scan, size_t max, KeyCount* counted) const {
  size_t count = 0;
  Entry last;
  counted->more |= Walk(scan, max - counted->count, [&](const Entry& entry) {
    ++count;
    last = entry;
  });
  counted->count += count;
  if (count > 0) counted->last = ItemOf(last);
}

}  // namespace tidemark::kv
