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
  void* Take(size_t bytes);
  // Frees a block that came from Take(bytes).
  void Give(void* block, size_t bytes);
  // Moves `block` and its contents from `other` to this pool. Returns its new address.
  void* TakeOver(BlockPool* other, void* block, size_t bytes);

  // held() is the total size of the chunks for blocks of up to kMaxPooled bytes. used() is the part
  // in allocated blocks. Only the destructor frees a chunk.
  size_t held() const { return held_; }
  size_t used() const { return used_; }
  // The bytes lost to fragmentation: the unused space between the allocated blocks.
  size_t gaps() const { return held_ - used_ - fresh_bytes_; }
  size_t chunks() const { return chunks_.size(); }

 private:
  struct Free {
    Free* next;
  };
  struct Large {  // the header of each large block
    Large* previous;
    Large* next;
  };
  static constexpr size_t kFine = 256;  // up to this size, size classes are kFineStep apart
  static constexpr size_t kFineStep = 8;
  static constexpr size_t kCoarse = 4096;
  static constexpr size_t kCoarseStep = 64;
  // Larger blocks come from the general allocator, which can return their pages to the system
  // individually.
  static constexpr size_t kMaxPooled = 16 << 10;
  static constexpr size_t kWideStep = 256;
  static constexpr size_t kUpToCoarse = kFine / kFineStep + (kCoarse - kFine) / kCoarseStep;
  static constexpr size_t kSizes = kUpToCoarse + (kMaxPooled - kCoarse) / kWideStep + 1;

  // The distance between the size classes around `bytes`.
  static size_t StepAt(size_t bytes);
  static size_t SizeClass(size_t bytes);
  void* PopFree(size_t bytes);
  void PushFree(void* block, size_t bytes);
  void* TakeFresh(size_t bytes);
  size_t NextChunkBytes() const;
  void* Link(Large* large);
  Large* Unlink(void* block);

  std::array<Free*, kSizes> free_{};  // free blocks by size class
  // The part of the newest chunk that has not been divided into blocks yet.
  char* fresh_ = nullptr;
  size_t fresh_bytes_ = 0;
  std::vector<std::span<char>> chunks_;
  Large* large_ = nullptr;
  size_t held_ = 0;
  size_t used_ = 0;
  size_t expected_bytes_ = 0;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_DATA_BLOCK_POOL_H_
