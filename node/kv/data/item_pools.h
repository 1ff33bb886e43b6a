// The memory pools for the stored items. Replaced and deleted items leave gaps, which larger items
// cannot use. To release that memory, the items of a pool move to a new pool, and the old one is
// freed. The hash tables are divided among several pools, so a move needs only a little extra
// memory.
#ifndef TIDEMARK_NODE_KV_DATA_ITEM_POOLS_H_
#define TIDEMARK_NODE_KV_DATA_ITEM_POOLS_H_

#include <array>
#include <cstddef>
#include <memory>

#include "absl/functional/function_ref.h"
#include "node/kv/data/block_pool.h"

namespace tidemark::kv {

// There are 4096 hash tables. With a million keys each holds 244, so growing one takes
// microseconds.
inline constexpr int kTableBits = 12;
inline constexpr size_t kNumTables = size_t{1} << kTableBits;
// How many bits of a key's hash select both its hash table and one of that table's 16 partitions.
// The partitions let defragmentation move a large table in small steps.
inline constexpr int kPartitionBits = kTableBits + 4;
inline constexpr size_t kPartitionsPerTable = size_t{1} << (kPartitionBits - kTableBits);

class ItemPools {
 public:
  // Returns the pool that holds, and allocates, the items of `partition`, a range of key hashes.
  BlockPool* PoolFor(size_t partition);

  // Whether defragmentation is in progress, or is worth starting.
  bool ShouldDefragment() const {
    return new_pool_ != nullptr || MostFragmentedPool() != kNumPools;
  }
  // Defragments for about a millisecond, by moving at least one partition of a hash table to a new
  // pool. The callback `move_table` must move each item of `table` whose partition satisfies
  // IsPartitionMoving. It must return the sum of MoveCost over those items. REQUIRES:
  // ShouldDefragment().
  void DefragmentStep(
      absl::FunctionRef<size_t(size_t table, BlockPool* to, BlockPool* from)> move_table);
  bool IsPartitionMoving(size_t partition) const {
    return partition >= next_partition_ && partition < moving_partitions_end_;
  }
  static size_t MoveCost(size_t item_bytes);

  // Returns how many times a write that has just allocated `item_bytes` must call DefragmentStep.
  // Writes must help, because they can fragment memory faster than background work repairs it.
  size_t StepsOwedForWrite(size_t item_bytes);

  size_t allocated_bytes() const { return SumOverPools(&BlockPool::allocated_bytes); }

 private:
  static constexpr size_t kNumPools = 16;
  static constexpr size_t kPartitionsPerPool = kNumTables * kPartitionsPerTable / kNumPools;

  // Returns the index of the pool to defragment next, or kNumPools if none is worth it.
  size_t MostFragmentedPool() const;
  size_t SumOverPools(size_t (BlockPool::*bytes)() const) const;

  std::array<std::unique_ptr<BlockPool>, kNumPools> pools_;  // created on first use
  // The new pool, while a pool is being defragmented. The old pool's partitions below
  // `next_partition_` have already moved here.
  std::unique_ptr<BlockPool> new_pool_;
  size_t next_partition_ = 0;
  size_t moving_partitions_end_ = 0;
  size_t partitions_per_move_ = 1;
  size_t owed_work_ = 0;
  size_t last_step_work_ = 0;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_DATA_ITEM_POOLS_H_
