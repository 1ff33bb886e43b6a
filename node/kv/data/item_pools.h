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
inline constexpr size_t kTables = size_t{1} << kTableBits;
// How many bits of a key's hash select both its hash table and one of that table's 16 parts. The
// parts let defragmentation move a large table in small steps.
inline constexpr int kPartBits = kTableBits + 4;
inline constexpr size_t kPartsPerTable = size_t{1} << (kPartBits - kTableBits);

class ItemPools {
 public:
  // Returns the pool that holds, and allocates, the items of `part`, a range of key hashes.
  BlockPool* Of(size_t part);

  // Whether defragmentation is in progress, or is worth starting.
  bool WantsToMove() const { return next_ != nullptr || MostFragmented() != kPools; }
  // Defragments for about a millisecond, by moving at least one part of a hash table to a new pool.
  // The callback `move` must move each item of `table` whose part satisfies IsMoving. It must
  // return the sum of WorkOf over those items. REQUIRES: WantsToMove().
  void MoveSome(absl::FunctionRef<size_t(size_t table, BlockPool* to, BlockPool* from)> move);
  bool IsMoving(size_t part) const { return part >= next_part_ && part < moving_end_; }
  static size_t WorkOf(size_t item_bytes);

  // Returns how many times a write that has just allocated `item_bytes` must call MoveSome. Writes
  // must help, because they can fragment memory faster than background work repairs it.
  size_t MovesOwedFor(size_t item_bytes);

  size_t held() const { return Sum(&BlockPool::held); }

 private:
  static constexpr size_t kPools = 16;
  static constexpr size_t kPartsPerPool = kTables * kPartsPerTable / kPools;

  // Returns the index of the pool to defragment next, or kPools if none is worth it.
  size_t MostFragmented() const;
  size_t Sum(size_t (BlockPool::*bytes)() const) const;

  std::array<std::unique_ptr<BlockPool>, kPools> pools_;  // created on first use
  // The new pool, while a pool is being defragmented. The old pool's parts below `next_part_` have
  // already moved here.
  std::unique_ptr<BlockPool> next_;
  size_t next_part_ = 0;
  size_t moving_end_ = 0;
  size_t parts_at_once_ = 1;
  size_t owed_work_ = 0;
  size_t last_work_ = 0;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_DATA_ITEM_POOLS_H_
