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

  explicit BlockAllocator(BlockPool* pool) : blocks(pool) {}
  template <typename Other>
  explicit BlockAllocator(const BlockAllocator<Other>& other) : blocks(other.blocks) {}

  T* allocate(size_t count) {
    static_assert(alignof(T) <= 8);
    return static_cast<T*>(blocks->Take(BlockPool::RoundUp(count * sizeof(T))));
  }
  void deallocate(T* block, size_t count) {
    blocks->Give(block, BlockPool::RoundUp(count * sizeof(T)));
  }
  bool operator==(const BlockAllocator&) const = default;

  BlockPool* blocks;
};

template <typename Key, typename Less>
using PooledSet = absl::btree_set<Key, Less, BlockAllocator<Key>>;

template <typename Key, typename Less>
PooledSet<Key, Less>* NewPooledSet(BlockPool* blocks, const Less& less) {
  static_assert(std::is_trivially_destructible_v<Key>);
  using Set = PooledSet<Key, Less>;
  return new (BlockAllocator<Set>(blocks).allocate(1)) Set(less, BlockAllocator<Key>(blocks));
}

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_DATA_POOLED_SET_H_
