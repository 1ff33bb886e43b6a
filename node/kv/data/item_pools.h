// The memory of a state's items. Replaced and deleted items leave gaps, which larger items cannot
// use. To give that memory back, the items of a pool move to a new pool, and the old one is freed.
// The hash tables are divided among several pools, so a move needs only a little more memory.
#ifndef TIDEMARK_NODE_KV_DATA_ITEM_POOLS_H_
#define TIDEMARK_NODE_KV_DATA_ITEM_POOLS_H_

#include <array>
#include <cstddef>
#include <memory>

#include "absl/functional/function_ref.h"
#include "node/kv/data/block_pool.h"

namespace tidemark::kv {

// With a million keys each table holds 244, so growing one takes microseconds.
inline constexpr int kTableBits = 12;
inline constexpr size_t kTables = size_t{1} << kTableBits;
// Each table is divided into parts by four more bits of the key's hash, so that a large table can
// be moved to a new pool a few parts at a time.
inline constexpr int kPartBits = kTableBits + 4;
inline constexpr size_t kPartsPerTable = size_t{1} << (kPartBits - kTableBits);

class ItemPools {
 public:
  // Returns the pool that holds the items of `part`. New items of that part are allocated there
  // too.
  BlockPool* Of(size_t part);

  // Whether a move has begun, or is worth its cost.
  bool WantsToMove() const { return next_ != nullptr || MostFragmented() != kPools; }
  // Defragments for about a millisecond, by moving at least one part of a hash table to a new pool.
  // The callback `move` must move each item of `table` whose part satisfies IsMoving. It must
  // return the sum of WorkOf over those items. REQUIRES: WantsToMove().
  void MoveSome(absl::FunctionRef<size_t(size_t table, BlockPool* to, BlockPool* from)> move);
  bool IsMoving(size_t part) const { return part >= next_part_ && part < moving_end_; }
  static size_t WorkOf(size_t item_bytes);

  // Writes can make gaps faster than moves in the background close them. So after an item was
  // allocated, this returns how often the write itself has to call MoveSome.
  size_t MovesOwedFor(size_t item_bytes);

  // As in BlockPool, for all pools.
  size_t held() const { return Sum(&BlockPool::held); }

 private:
  static constexpr size_t kPools = 16;
  static constexpr size_t kPartsPerPool = kTables * kPartsPerTable / kPools;

  // Returns kPools if no pool is worth a move.
  size_t MostFragmented() const;
  size_t Sum(size_t (BlockPool::*bytes)() const) const;

  std::array<std::unique_ptr<BlockPool>, kPools> pools_;  // made when needed
  // The new pool, while a pool is being defragmented. The old pool's parts below `next_part_` have
  // already moved here.
  std::unique_ptr<BlockPool> next_;
  size_t next_part_ = 0;
  size_t moving_end_ = 0;
  size_t parts_at_once_ = 1;
  size_t owed_work_ = 0;
  size_t last_work_ = 0;  // the work that the last MoveSome did
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_DATA_ITEM_POOLS_H_
