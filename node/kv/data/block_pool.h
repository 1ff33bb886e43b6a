// A memory pool for many small blocks that belong to one owner. General-purpose allocators merge a
// freed block with its neighbours, and sometimes search tens of thousands of such pieces at once,
// which takes milliseconds. This pool looks at no more than its size classes, and frees its memory
// in large chunks.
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
  // For a pool that will soon hold about `expected_bytes`, and so can fill huge pages at once.
  explicit BlockPool(size_t expected_bytes) : expected_bytes_(expected_bytes) {}
  BlockPool(const BlockPool&) = delete;
  BlockPool& operator=(const BlockPool&) = delete;
  // Frees all blocks, including those still in use.
  ~BlockPool();

  // The size of the block that holds `bytes` bytes: at most 7 bytes or a quarter larger.
  static size_t RoundUp(size_t bytes);
  // The memory that such a block takes.
  static size_t Footprint(size_t bytes);
  // Returns a block aligned to 8 bytes. `bytes` must be a result of RoundUp.
  void* Take(size_t bytes);
  // Takes back a block that came from Take(bytes).
  void Give(void* block, size_t bytes);
  // Makes a block of `other` one of this pool's, with the same contents. Returns its new address.
  void* TakeOver(BlockPool* other, void* block, size_t bytes);

  // The bytes of the chunks that it has allocated for blocks of up to kMaxPooled bytes, and how
  // many of these are in blocks that were taken. Only the destructor frees a chunk.
  size_t held() const { return held_; }
  size_t used() const { return used_; }
  // The unused bytes between the blocks.
  size_t gaps() const { return held_ - used_ - fresh_bytes_; }
  size_t chunks() const { return chunks_.size(); }

 private:
  struct Free {
    Free* next;
  };
  struct Large {  // stands in front of each large block
    Large* previous;
    Large* next;
  };
  static constexpr size_t kFine = 256;  // up to this size, size classes are kFineStep apart
  static constexpr size_t kFineStep = 8;
  static constexpr size_t kCoarse = 4096;
  static constexpr size_t kCoarseStep = 64;
  // Larger blocks have pages of their own, which the general allocator can give back one by one.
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
