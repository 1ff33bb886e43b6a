// An ordered set that is allocated in a BlockPool and freed with it. This avoids fragmenting other
// memory, and visiting millions of nodes to free them.
#ifndef TIDEMARK_NODE_KV_DATA_POOLED_SET_H_
#define TIDEMARK_NODE_KV_DATA_POOLED_SET_H_

#include <cstddef>
#include <new>
#include <type_traits>

#include "absl/container/btree_set.h"
#include "node/kv/data/block_pool.h"

namespace tidemark::kv {

template <typename T>
struct BlockAllocator {
  using value_type = T;

  explicit BlockAllocator(BlockPool* pool) : block_pool(pool) {}
  template <typename Other>
  explicit BlockAllocator(const BlockAllocator<Other>& other) : block_pool(other.block_pool) {}

  T* allocate(size_t count) {
    static_assert(alignof(T) <= 8);
    return static_cast<T*>(block_pool->Allocate(BlockPool::RoundUp(count * sizeof(T))));
  }
  void deallocate(T* block, size_t count) {
    block_pool->Deallocate(block, BlockPool::RoundUp(count * sizeof(T)));
  }
  bool operator==(const BlockAllocator&) const = default;

  BlockPool* block_pool;
};

template <typename Key, typename Less>
using PooledSet = absl::btree_set<Key, Less, BlockAllocator<Key>>;

template <typename Key, typename Less>
PooledSet<Key, Less>* NewPooledSet(BlockPool* pool, const Less& less) {
  static_assert(std::is_trivially_destructible_v<Key>);
  using Set = PooledSet<Key, Less>;
  return new (BlockAllocator<Set>(pool).allocate(1)) Set(less, BlockAllocator<Key>(pool));
}

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_DATA_POOLED_SET_H_
