#include "node/kv/data/item_pools.h"

#include <algorithm>
#include <utility>

#include "node/kv/data/item_store.h"

namespace tidemark::kv {
namespace {

constexpr size_t kMinPoolGapBytes = size_t{256} << 10;
// One defragmentation step takes about as long as copying this many bytes. Each moved item counts
// as its size plus kWorkPerItem.
constexpr size_t kWorkPerStep = size_t{1} << 20;
constexpr size_t kWorkPerItem = 1'024;
// A pool is defragmented when its gaps exceed both kMinPoolGapBytes and 1/kDefragmentGapDivisor of
// its used bytes.
constexpr size_t kDefragmentGapDivisor = 12;
// When free gaps exceed 1/kUrgentGapDivisor of the used bytes, writes also do defragmentation work.
// They remove gaps twice as fast as they can create them.
constexpr size_t kUrgentGapDivisor = 10;
constexpr size_t kMovedPerWrittenByte = 2 * kUrgentGapDivisor;

}  // namespace

BlockPool* ItemPools::PoolFor(size_t partition) {
  const size_t pool_index = partition / kPartitionsPerPool;
  if (new_pool_ != nullptr && pool_index == next_partition_ / kPartitionsPerPool &&
      partition < next_partition_) {
    return new_pool_.get();
  }
  if (pools_[pool_index] == nullptr) {
    // Loading a snapshot fills the pools in order, so expect as many bytes as in the previous pool.
    const BlockPool* const previous_pool = pool_index > 0 ? pools_[pool_index - 1].get() : nullptr;
    pools_[pool_index] =
        std::make_unique<BlockPool>(previous_pool != nullptr ? previous_pool->used_bytes() : 0);
  }
  return pools_[pool_index].get();
}

size_t ItemPools::MostFragmentedPool() const {
  static_assert(1.0 / kUrgentGapDivisor + 1.0 / kNumPools <= 1.0 / kFragmentationDivisor);
  size_t most_fragmented = kNumPools;
  size_t max_gap_bytes = kMinPoolGapBytes;
  for (size_t i = 0; i < kNumPools; ++i) {
    const size_t gap_bytes = pools_[i] == nullptr ? 0 : pools_[i]->gap_bytes();
    if (gap_bytes <= max_gap_bytes ||
        gap_bytes <= pools_[i]->used_bytes() / kDefragmentGapDivisor) {
      continue;
    }
    most_fragmented = i;
    max_gap_bytes = gap_bytes;
  }
  return most_fragmented;
}

void ItemPools::DefragmentStep(
    absl::FunctionRef<size_t(size_t, BlockPool*, BlockPool*)> move_table) {
  if (new_pool_ == nullptr) {
    next_partition_ = MostFragmentedPool() * kPartitionsPerPool;
    partitions_per_move_ = 1;
    new_pool_ =
        std::make_unique<BlockPool>(pools_.at(next_partition_ / kPartitionsPerPool)->used_bytes());
  }
  std::unique_ptr<BlockPool>& old_pool = pools_.at(next_partition_ / kPartitionsPerPool);
  for (last_step_work_ = 0; last_step_work_ < kWorkPerStep;) {
    const size_t table = next_partition_ / kPartitionsPerTable;
    moving_partitions_end_ =
        std::min(next_partition_ + partitions_per_move_, (table + 1) * kPartitionsPerTable);
    const size_t work = move_table(table, new_pool_.get(), old_pool.get());
    last_step_work_ += work;
    // Choose how many partitions to move next. Assume that each will take as much work as those
    // that were just moved.
    const size_t work_per_partition = work / (moving_partitions_end_ - next_partition_) + 1;
    partitions_per_move_ =
        std::clamp<size_t>(kWorkPerStep / 2 / work_per_partition, 1, kPartitionsPerTable);
    next_partition_ = moving_partitions_end_;
    if (next_partition_ % kPartitionsPerPool != 0) continue;
    old_pool = std::move(new_pool_);
    return;
  }
}

size_t ItemPools::MoveCost(size_t item_bytes) { return kWorkPerItem + item_bytes; }

// Each write adds defragmentation work in proportion to its size. Returns how many DefragmentStep
// calls the accumulated work amounts to, or 0 if fragmentation is low. One call counts as
// kWorkPerStep of work, or as the last call's work if that was more.
size_t ItemPools::StepsOwedForWrite(size_t item_bytes) {
  owed_work_ += kMovedPerWrittenByte * MoveCost(item_bytes);
  const size_t work_per_step = std::max(kWorkPerStep, last_step_work_);
  if (owed_work_ < work_per_step) return 0;
  const size_t steps = std::exchange(owed_work_, owed_work_ % work_per_step) / work_per_step;
  return SumOverPools(&BlockPool::gap_bytes) >
                 SumOverPools(&BlockPool::used_bytes) / kUrgentGapDivisor
             ? steps
             : 0;
}

size_t ItemPools::SumOverPools(size_t (BlockPool::*bytes)() const) const {
  size_t sum = new_pool_ == nullptr ? 0 : (*new_pool_.*bytes)();
  for (const auto& pool : pools_) sum += pool == nullptr ? 0 : (*pool.*bytes)();
  return sum;
}

}  // namespace tidemark::kv
