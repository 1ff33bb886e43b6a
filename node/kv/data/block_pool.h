// A memory pool for many small blocks that belong to one owner. A general-purpose allocator can
// stall for milliseconds while it searches and merges free blocks. This pool checks at most one
// free list per size class, and frees its memory in large chunks.
#ifndef TIDEMARK_NODE_KV_DATA_BLOCK_POOL_H_
#define TIDEMARK_NODE_KV_DATA_BLOCK_POOL_H_

#include <array>
#include <cstddef>
#include <span>
#include <vector>

namespace tidemark::kv {

class BlockPool {
 public:
  BlockPool() = default;
  // Creates a pool that will soon hold about `expected_bytes`, so it may use huge pages from the
  // start.
  explicit BlockPool(size_t expected_bytes) : expected_bytes_(expected_bytes) {}
  BlockPool(const BlockPool&) = delete;
  BlockPool& operator=(const BlockPool&) = delete;
  // Frees all blocks, including those still in use.
  ~BlockPool();

  // Rounds `bytes` up to a block size, which is at most 7 bytes or 25% larger.
  static size_t RoundUp(size_t bytes);
  // Returns the memory used by a block of `bytes` bytes, including overhead.
  static size_t Footprint(size_t bytes);
  // Returns a block aligned to 8 bytes. `bytes` must be a result of RoundUp.
  void* Allocate(size_t bytes);
  // Frees a block that came from Allocate(bytes).
  void Deallocate(void* block, size_t bytes);
  // Moves `block` and its contents from `source_pool` to this pool. Returns its new address.
  void* MoveBlockFrom(BlockPool* source_pool, void* block, size_t bytes);

  // allocated_bytes() is the total size of the chunks for blocks of up to kMaxPooledBytes bytes.
  // used_bytes() is the part in allocated blocks. Only the destructor frees a chunk.
  size_t allocated_bytes() const { return allocated_bytes_; }
  size_t used_bytes() const { return used_bytes_; }
  // The bytes lost to fragmentation: the unused space between the allocated blocks.
  size_t gap_bytes() const { return allocated_bytes_ - used_bytes_ - uncarved_bytes_; }
  size_t chunk_count() const { return chunks_.size(); }

 private:
  struct FreeBlock {
    FreeBlock* next;
  };
  struct LargeBlockHeader {
    LargeBlockHeader* previous;
    LargeBlockHeader* next;
  };
  // Up to this size, size classes are kFineStepBytes apart.
  static constexpr size_t kMaxFineBytes = 256;
  static constexpr size_t kFineStepBytes = 8;
  static constexpr size_t kMaxCoarseBytes = 4096;
  static constexpr size_t kCoarseStepBytes = 64;
  // Larger blocks come from the general allocator, which can return their pages to the system
  // individually.
  static constexpr size_t kMaxPooledBytes = 16 << 10;
  static constexpr size_t kWideStepBytes = 256;
  static constexpr size_t kClassesUpToCoarse =
      kMaxFineBytes / kFineStepBytes + (kMaxCoarseBytes - kMaxFineBytes) / kCoarseStepBytes;
  static constexpr size_t kNumSizeClasses =
      kClassesUpToCoarse + (kMaxPooledBytes - kMaxCoarseBytes) / kWideStepBytes + 1;

  // The distance between the size classes around `bytes`.
  static size_t SizeClassStep(size_t bytes);
  static size_t SizeClass(size_t bytes);
  void* PopFreeBlock(size_t bytes);
  void PushFreeBlock(void* block, size_t bytes);
  void* SplitOrCarveBlock(size_t bytes);
  size_t NextChunkBytes() const;
  void* LinkLargeBlock(LargeBlockHeader* header);
  LargeBlockHeader* UnlinkLargeBlock(void* block);

  std::array<FreeBlock*, kNumSizeClasses> free_lists_{};  // free blocks by size class
  // The part of the newest chunk that has not been divided into blocks yet.
  char* uncarved_ = nullptr;
  size_t uncarved_bytes_ = 0;
  std::vector<std::span<char>> chunks_;
  LargeBlockHeader* large_blocks_ = nullptr;
  size_t allocated_bytes_ = 0;
  size_t used_bytes_ = 0;
  size_t expected_bytes_ = 0;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_DATA_BLOCK_POOL_H_
