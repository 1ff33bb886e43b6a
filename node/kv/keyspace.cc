#include "node/kv/keyspace.h"

#include <algorithm>
#include <string>
#include <vector>

#include "common/base/assert.h"

namespace tidemark::kv {

using protocol::ItemOverheadBytes;
using protocol::KeyMeta;
using protocol::kMaxPageLimit;
using protocol::LogIndex;
using protocol::Page;

namespace {

// The most keys that a count-only scan counts per page. That takes about two milliseconds.
constexpr size_t kMaxKeysCountedPerPage = 250'000;

// A scan prefetches this many items ahead, because items are scattered in memory.
constexpr size_t kPrefetchedItemsAhead = 8;

}  // namespace

std::optional<KeyMeta> Keyspace::MetaOf(const Item& item) const {
  if (!versioning_) return std::nullopt;
  const KeyVersion version = item.version();
  const LogIndex mod_index = std::max(version.mod_index, versioning_->enabled_at_index);
  KeyMeta meta{mod_index, history_.StampAt(mod_index), std::nullopt};
  if (version.ttl_ms != 0) meta.ttl_ms = version.ttl_ms;
  // Report a TTL of at least 1 ms, because a key past its deadline still exists until a log entry
  // deletes it.
  if (version.deadline_ms != 0) {
    meta.ttl_ms = std::max(version.deadline_ms, clock_ms() + 1) - clock_ms();
  }
  return meta;
}

Page Keyspace::ReadBatch(const protocol::BatchRead& batch) const {
  std::vector<const Item*> items;
  items.reserve(batch.keys.size());
  uint64_t answer_bytes = 0;
  for (const std::string& key : batch.keys) {
    const Item* const item = items.emplace_back(data_.FindItem(key));
    answer_bytes += ItemOverheadBytes(batch.meta) + key.size() + (item ? item->value().size() : 0);
    if (answer_bytes > limits_.answer_bytes) return {.count = items.size(), .next_key = key};
  }
  Page page{.count = items.size()};
  page.items.reserve(items.size());
  for (size_t i = 0; i < items.size(); ++i) {
    protocol::PageItem& page_item = page.items.emplace_back();
    page_item.key = batch.keys[i];
    if (items[i] == nullptr) continue;
    page_item.value = items[i]->value();
    if (batch.meta) page_item.meta = MetaOf(*items[i]);
  }
  return page;
}

Page Keyspace::Scan(const protocol::Scan& scan) const {
  TM_ASSERT(scan.limit > 0);
  Page page;
  if (scan.count_only) {
    const KeyCount key_count = data_.CountKeys(scan, kMaxKeysCountedPerPage);
    page.count = key_count.count;
    if (key_count.has_more) page.next_key = key_count.last->key();
    return page;
  }
  const uint64_t overhead_bytes = ItemOverheadBytes(scan.meta);
  const size_t max_items =
      std::min({scan.limit, kMaxPageLimit, limits_.answer_bytes / overhead_bytes + 1});
  // Select one extra item to find out whether this is the last page.
  const std::vector<const Item*> items = data_.Select(scan, max_items + 1);
  uint64_t answer_bytes = 0;
  for (; page.count < std::min(max_items, items.size()); ++page.count) {
    __builtin_prefetch(items[std::min(page.count + kPrefetchedItemsAhead, items.size() - 1)]);
    const Item& item = *items[page.count];
    answer_bytes += overhead_bytes + item.key().size() + (scan.keys_only ? 0 : item.value().size());
    if (answer_bytes > limits_.answer_bytes && page.count > 0) break;
  }
  page.items.reserve(page.count);
  for (size_t i = 0; i < page.count; ++i) {
    const Item& item = *items[i];
    page.items.push_back({std::string(item.key()), std::string(scan.keys_only ? "" : item.value()),
                          scan.meta ? MetaOf(item) : std::nullopt});
  }
  if (page.count < items.size()) page.next_key = page.items.back().key;
  return page;
}

}  // namespace tidemark::kv
