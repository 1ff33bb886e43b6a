#include "node/kv/data/arena.h"

#include <algorithm>
#include <utility>

namespace tidemark::kv {

using protocol::Scan;

namespace {

// The indexes are rebuilt only if they have at least this many unused item handles, or this many
// unused bytes in the expiry queues.
constexpr size_t kMinUnusedHandles = 16'384;
constexpr size_t kMinGapsOfQueues = size_t{2} << 20;
constexpr size_t kKeysPerSlice = 512;

}  // namespace

std::array<const Region*, 2> Arena::RegionsFor(const Scan& scan) const {
  if (scan.reverse) return {region_.get(), next_.get()};
  return {next_.get(), region_.get()};
}

std::vector<const Item*> Arena::Select(const Scan& scan, size_t max) const {
  std::vector<const Item*> items;
  for (const Region* region : RegionsFor(scan)) {
    if (region != nullptr) region->ordered->Select(scan, max, &items);
  }
  return items;
}

KeyCount Arena::Count(const Scan& scan, size_t max) const {
  KeyCount counted;
  for (const Region* region : RegionsFor(scan)) {
    if (region != nullptr) region->ordered->Count(scan, max, &counted);
  }
  return counted;
}

const Item* Arena::After(ExpiryQueue queue, const Item* passed) const {
  const Item* first = nullptr;
  for (const Region* region : {region_.get(), next_.get()}) {
    if (region == nullptr || !region->deadlines) continue;
    const Item* item = region->deadlines->After(queue, passed);
    if (item != nullptr && (first == nullptr || Deadlines::Before(*item, *first))) first = item;
  }
  return first;
}

Item* Arena::MoveItem(Item* item, BlockPool* to, BlockPool* from) {
  ++moves_;
  Region& region = Of(item->key());
  const Item** const queued = item->expires() ? region.Expiring().AddressOf(*item) : nullptr;
  item = item->MoveTo(to, from);
  region.ordered->Move(*item, item);
  if (queued != nullptr) *queued = item;
  return item;
}

// The indexes are rebuilt once about half of their space is unused, so the amortized cost is one
// moved key per deletion.
bool Arena::WantsToReindex(size_t keys) const {
  if (next_ != nullptr) return true;
  return region_->ordered->max_size() >= keys + std::max(kMinUnusedHandles, keys) ||
         region_->nodes.gaps() >= std::max(kMinGapsOfQueues, region_->nodes.used() + 8 * keys);
}

void Arena::ReindexSome() {
  if (next_ == nullptr) next_ = std::make_unique<Region>(/*is_ordered=*/true);
  for (size_t keys = 0; Item* item = region_->ordered->First(); ++keys) {
    if (keys == kKeysPerSlice) {
      boundary_ = item->key();
      return;
    }
    region_->ordered->Remove(*item);
    if (item->expires()) region_->deadlines->Remove(*item);
    next_->ordered->Add(item);
    if (item->expires()) next_->Expiring().Add(*item);
  }
  region_ = std::move(next_);
  std::string().swap(boundary_);
}

}  // namespace tidemark::kv
