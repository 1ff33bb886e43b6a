#include "node/kv/data/item_pools.h"

#include <algorithm>
#include <utility>

#include "node/kv/data/item_store.h"

namespace tidemark::kv {
namespace {

constexpr size_t kMinGapsOfPool = size_t{256} << 10;
// One defragmentation step takes about as long as copying this many bytes. Each moved item counts
// as its size plus kWorkOfItem.
constexpr size_t kBytesPerMove = size_t{1} << 20;
constexpr size_t kWorkOfItem = 1'024;
// A pool is defragmented when its gaps exceed both kMinGapsOfPool and 1/kTidyBytesPerGap of its
// used bytes.
constexpr size_t kTidyBytesPerGap = 12;
// When free gaps exceed 1/kUrgentBytesPerGap of the used bytes, writes also do defragmentation
// work. They remove gaps twice as fast as they can create them.
constexpr size_t kUrgentBytesPerGap = 10;
constexpr size_t kMovedPerWritten = 2 * kUrgentBytesPerGap;

}  // namespace

BlockPool* ItemPools::Of(size_t part) {
  const size_t pool = part / kPartsPerPool;
  if (next_ != nullptr && pool == next_part_ / kPartsPerPool && part < next_part_) {
    return next_.get();
  }
  if (pools_[pool] == nullptr) {
    // Loading a snapshot fills the pools in order, so expect as many bytes as in the previous pool.
    const BlockPool* const last = pool > 0 ? pools_[pool - 1].get() : nullptr;
    pools_[pool] = std::make_unique<BlockPool>(last != nullptr ? last->used() : 0);
  }
  return pools_[pool].get();
}

size_t ItemPools::MostFragmented() const {
  static_assert(1.0 / kUrgentBytesPerGap + 1.0 / kPools <= 1.0 / kBytesPerGap);
  size_t found = kPools;
  size_t most = kMinGapsOfPool;
  for (size_t i = 0; i < kPools; ++i) {
    const size_t gaps = pools_[i] == nullptr ? 0 : pools_[i]->gaps();
    if (gaps <= most || gaps <= pools_[i]->used() / kTidyBytesPerGap) continue;
    found = i;
    most = gaps;
  }
  return found;
}

void ItemPools::MoveSome(absl::FunctionRef<size_t(size_t, BlockPool*, BlockPool*)> move) {
  if (next_ == nullptr) {
    next_part_ = MostFragmented() * kPartsPerPool;
    parts_at_once_ = 1;
    next_ = std::make_unique<BlockPool>(pools_.at(next_part_ / kPartsPerPool)->used());
  }
  std::unique_ptr<BlockPool>& pool = pools_.at(next_part_ / kPartsPerPool);
  for (last_work_ = 0; last_work_ < kBytesPerMove;) {
    const size_t table = next_part_ / kPartsPerTable;
    moving_end_ = std::min(next_part_ + parts_at_once_, (table + 1) * kPartsPerTable);
    const size_t work = move(table, next_.get(), pool.get());
    last_work_ += work;
    // Choose how many parts to move next. Assume that each part will take as much work as the parts
    // that were just moved.
    const size_t work_of_part = work / (moving_end_ - next_part_) + 1;
    parts_at_once_ = std::clamp<size_t>(kBytesPerMove / 2 / work_of_part, 1, kPartsPerTable);
    next_part_ = moving_end_;
    if (next_part_ % kPartsPerPool != 0) continue;
    pool = std::move(next_);
    return;
  }
}

size_t ItemPools::WorkOf(size_t item_bytes) { return kWorkOfItem + item_bytes; }

// Each write adds defragmentation work in proportion to its size. Returns how many MoveSome calls
// the accumulated work amounts to, or 0 if fragmentation is low. One call counts as kBytesPerMove
// of work, or as the last call's work if that was more.
size_t ItemPools::MovesOwedFor(size_t item_bytes) {
  owed_work_ += kMovedPerWritten * WorkOf(item_bytes);
  const size_t per_move = std::max(kBytesPerMove, last_work_);
  if (owed_work_ < per_move) return 0;
  const size_t moves = std::exchange(owed_work_, owed_work_ % per_move) / per_move;
  return Sum(&BlockPool::gaps) > Sum(&BlockPool::used) / kUrgentBytesPerGap ? moves : 0;
}

size_t ItemPools::Sum(size_t (BlockPool::*bytes)() const) const {
  size_t sum = next_ == nullptr ? 0 : (*next_.*bytes)();
  for (const auto& pool : pools_) sum += pool == nullptr ? 0 : (*pool.*bytes)();
  return sum;
}

}  // namespace tidemark::kv
