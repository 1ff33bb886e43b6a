#include "node/kv/data/arena.h"

#include <algorithm>
#include <utility>

namespace tidemark::kv {

using protocol::Scan;

namespace {

// The indexes are rebuilt only if they have at least this many unused item handles, or this many
// unused bytes in the expiry queues.
constexpr size_t kMinUnusedHandles = 16'384;
constexpr size_t kMinQueueGapBytes = size_t{2} << 20;
constexpr size_t kKeysPerReindexStep = 512;

}  // namespace

std::array<const IndexRegion*, 2> Arena::RegionsInScanOrder(const Scan& scan) const {
  if (scan.reverse) return {region_.get(), new_region_.get()};
  return {new_region_.get(), region_.get()};
}

std::vector<const Item*> Arena::Select(const Scan& scan, size_t max_items) const {
  std::vector<const Item*> items;
  for (const IndexRegion* region : RegionsInScanOrder(scan)) {
    if (region != nullptr) region->ordered_keys->Select(scan, max_items, &items);
  }
  return items;
}

KeyCount Arena::CountKeys(const Scan& scan, size_t max_items) const {
  KeyCount key_count;
  for (const IndexRegion* region : RegionsInScanOrder(scan)) {
    if (region != nullptr) region->ordered_keys->CountKeys(scan, max_items, &key_count);
  }
  return key_count;
}

const Item* Arena::NextExpiring(ExpiryQueue queue, const Item* previous) const {
  const Item* earliest = nullptr;
  for (const IndexRegion* region : {region_.get(), new_region_.get()}) {
    if (region == nullptr || !region->expiry_queues) continue;
    const Item* item = region->expiry_queues->NextAfter(queue, previous);
    if (item != nullptr && (earliest == nullptr || ExpiryQueues::ComesBefore(*item, *earliest))) {
      earliest = item;
    }
  }
  return earliest;
}

Item* Arena::MoveItem(Item* item, BlockPool* to, BlockPool* from) {
  ++move_count_;
  IndexRegion& region = RegionForKey(item->key());
  const Item** const queue_slot =
      item->expires() ? region.EnsureExpiryQueues().FindItemSlot(*item) : nullptr;
  item = item->MoveTo(to, from);
  region.ordered_keys->Replace(*item, item);
  if (queue_slot != nullptr) *queue_slot = item;
  return item;
}

// The indexes are rebuilt once about half of their space is unused, so the amortized cost is one
// moved key per deletion.
bool Arena::ShouldReindex(size_t key_count) const {
  if (new_region_ != nullptr) return true;
  return region_->ordered_keys->peak_size() >= key_count + std::max(kMinUnusedHandles, key_count) ||
         region_->queue_node_pool.gap_bytes() >=
             std::max(kMinQueueGapBytes, region_->queue_node_pool.used_bytes() + 8 * key_count);
}

void Arena::ReindexStep() {
  if (new_region_ == nullptr) new_region_ = std::make_unique<IndexRegion>(/*is_ordered=*/true);
  for (size_t moved_count = 0; Item* item = region_->ordered_keys->First(); ++moved_count) {
    if (moved_count == kKeysPerReindexStep) {
      reindex_boundary_key_ = item->key();
      return;
    }
    region_->ordered_keys->Remove(*item);
    if (item->expires()) region_->expiry_queues->Remove(*item);
    new_region_->ordered_keys->Add(item);
    if (item->expires()) new_region_->EnsureExpiryQueues().Add(*item);
  }
  region_ = std::move(new_region_);
  std::string().swap(reindex_boundary_key_);
}

}  // namespace tidemark::kv
