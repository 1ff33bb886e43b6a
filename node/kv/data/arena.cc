#include "node/kv/data/arena.h"

#include <algorithm>
#include <utility>

namespace tidemark::kv {

using protocol::Scan;

namespace {

constexpr size_t kMinGaps = size_t{2} << 20;
// A slice of a move takes about as long as copying so many bytes, and an item as so many more.
constexpr size_t kBytesPerMove = size_t{1} << 20;
constexpr size_t kWorkOfItem = 2'048;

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

// The gaps pay for the move, so a deletion costs a few moved items on average. And both regions
// together must not be much larger than one has been: who deletes keys may be short of memory.
bool Arena::WantsToMove() const {
  if (next_ != nullptr) return true;
  const size_t held = region_->items.held();
  const size_t used = region_->items.used();
  const size_t max_held = std::max(held, max_held_);
  return held - used >= std::max(kMinGaps, used / 4) && held + used <= max_held + max_held / 2;
}

void Arena::MoveSome(absl::FunctionRef<Item**(const Item&)> place_of) {
  ++moves_;
  if (next_ == nullptr) next_ = std::make_unique<Region>(/*is_ordered=*/true);
  for (size_t work = 0; Item* item = region_->ordered->First();) {
    if (work >= kBytesPerMove) {
      boundary_ = item->key();
      return;
    }
    work += kWorkOfItem + item->key().size() + item->text().size();
    Item** const place = place_of(*item);
    region_->ordered->Remove(*item);
    if (item->expires()) region_->deadlines->Remove(*item);
    *place = item = item->MoveTo(&next_->items, &region_->items);
    next_->ordered->Add(item);
    if (item->expires()) next_->Expiring().Add(*item);
  }
  max_held_ = std::max(max_held_, region_->items.held());
  region_ = std::move(next_);
  std::string().swap(boundary_);
}

}  // namespace tidemark::kv
