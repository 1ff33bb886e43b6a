#include "node/kv/data/block_pool.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>
#include <new>
#include <utility>

#include "common/base/assert.h"

namespace tidemark::kv {
namespace {

// Chunks start small and double up to kMaxSmallChunkBytes, so a pool with few items needs little
// memory.
constexpr size_t kFirstChunkBytes = 4 << 10;
constexpr size_t kMaxSmallChunkBytes = 256 << 10;
constexpr size_t kChunkDoublings = 6;
static_assert(kFirstChunkBytes << kChunkDoublings == kMaxSmallChunkBytes);

// Large pools use huge pages, because TLB misses and page faults would otherwise take a quarter of
// the startup time. Small pools do not, because even a barely used huge page takes 2 MiB of RAM.
// Very large pools use several huge pages per chunk, to need fewer memory mappings.
constexpr size_t kHugePageBytes = 2 << 20;
constexpr size_t kHugePageThresholdBytes = 10 * kHugePageBytes;
constexpr size_t kMultiHugePageThresholdBytes = 256 * kHugePageBytes;

char* NewChunk(size_t bytes) {
  if (bytes < kHugePageBytes) return static_cast<char*>(::operator new(bytes));
  void* const chunk = ::operator new(bytes, std::align_val_t{kHugePageBytes});
  (void)madvise(chunk, bytes, MADV_HUGEPAGE);
  return static_cast<char*>(chunk);
}

// Returns the chunk's pages to the kernel at once, because the allocator keeps freed pages for
// seconds and often cannot reuse them. Partial pages at either end stay, since they may hold other
// objects.
void ReturnPages(std::span<char> chunk) {
  const auto page_bytes = static_cast<size_t>(getpagesize());
  const size_t padding = -reinterpret_cast<uintptr_t>(chunk.data()) % page_bytes;
  if (chunk.size() < padding + page_bytes) return;
  (void)madvise(chunk.data() + padding, (chunk.size() - padding) / page_bytes * page_bytes,
                MADV_DONTNEED);
}

void DeleteChunk(std::span<char> chunk) {
  if (chunk.size() >= kMaxSmallChunkBytes) ReturnPages(chunk);
  if (chunk.size() < kHugePageBytes) return ::operator delete(chunk.data());
  // Turn huge pages off, because the allocator may reuse this range for a few small objects.
  (void)madvise(chunk.data(), chunk.size(), MADV_NOHUGEPAGE);
  ::operator delete(chunk.data(), std::align_val_t{kHugePageBytes});
}

// AddressSanitizer detects the use of a freed block only if the general allocator has freed it. So
// under AddressSanitizer each block is allocated separately.
#ifdef __SANITIZE_ADDRESS__
constexpr bool kBypassPool = true;
#else
constexpr bool kBypassPool = false;
#endif

}  // namespace

BlockPool::~BlockPool() {
  for (const std::span<char> chunk : chunks_) DeleteChunk(chunk);
  while (large_blocks_ != nullptr) {
    ::operator delete(std::exchange(large_blocks_, large_blocks_->next));
  }
}

size_t BlockPool::SizeClassStep(size_t bytes) {
  if (bytes <= kMaxFineBytes) return kFineStepBytes;
  return bytes <= kMaxCoarseBytes ? kCoarseStepBytes : kWideStepBytes;
}

// Rounds a large block up to one of jemalloc's size classes, of which there are four per doubling.
size_t BlockPool::RoundUp(size_t bytes) {
  const size_t header_bytes = bytes > kMaxPooledBytes ? sizeof(LargeBlockHeader) : 0;
  const size_t step =
      bytes > kMaxPooledBytes ? std::bit_floor(header_bytes + bytes) / 4 : SizeClassStep(bytes);
  return ((header_bytes + bytes + step - 1) & ~(step - 1)) - header_bytes;
}

// For a large block, includes the extra page that jemalloc adds.
size_t BlockPool::Footprint(size_t bytes) {
  constexpr size_t kPageBytes = 4 << 10;
  return RoundUp(bytes) + (bytes > kMaxPooledBytes ? sizeof(LargeBlockHeader) + kPageBytes : 0);
}

size_t BlockPool::SizeClass(size_t bytes) {
  if (bytes <= kMaxFineBytes) return bytes / kFineStepBytes;
  if (bytes <= kMaxCoarseBytes) {
    return kMaxFineBytes / kFineStepBytes + (bytes - kMaxFineBytes) / kCoarseStepBytes;
  }
  return kClassesUpToCoarse + (bytes - kMaxCoarseBytes) / kWideStepBytes;
}

void* BlockPool::Allocate(size_t bytes) {
  if (bytes <= kMaxPooledBytes) used_bytes_ += bytes;
  if (kBypassPool) allocated_bytes_ = std::max(allocated_bytes_, used_bytes_);
  if (kBypassPool || bytes > kMaxPooledBytes) {
    return LinkLargeBlock(new (::operator new(sizeof(LargeBlockHeader) + bytes)) LargeBlockHeader);
  }
  void* const block = PopFreeBlock(bytes);
  return block != nullptr ? block : SplitOrCarveBlock(bytes);
}

void BlockPool::Deallocate(void* block, size_t bytes) {
  if (bytes <= kMaxPooledBytes) used_bytes_ -= bytes;
  if (kBypassPool || bytes > kMaxPooledBytes) return ::operator delete(UnlinkLargeBlock(block));
  PushFreeBlock(block, bytes);
}

void* BlockPool::MoveBlockFrom(BlockPool* source_pool, void* block, size_t bytes) {
  if (bytes > kMaxPooledBytes) return LinkLargeBlock(source_pool->UnlinkLargeBlock(block));
  void* const copy = std::memcpy(Allocate(bytes), block, bytes);
  source_pool->Deallocate(block, bytes);
  return copy;
}

void* BlockPool::PopFreeBlock(size_t bytes) {
  FreeBlock*& free_list = free_lists_[SizeClass(bytes)];
  return free_list == nullptr ? nullptr : std::exchange(free_list, free_list->next);
}

void BlockPool::PushFreeBlock(void* block, size_t bytes) {
  FreeBlock*& free_list = free_lists_[SizeClass(bytes)];
  free_list = new (block) FreeBlock{free_list};
}

void* BlockPool::SplitOrCarveBlock(size_t bytes) {
  TM_ASSERT(RoundUp(bytes) == bytes);
  if (bytes > uncarved_bytes_) {
    // Split a larger free block, if there is one. Otherwise the memory of many deleted items could
    // never be used for smaller ones.
    for (size_t block_bytes = RoundUp(bytes + 1); block_bytes <= kMaxPooledBytes;
         block_bytes = RoundUp(block_bytes + 1)) {
      char* const block = static_cast<char*>(PopFreeBlock(block_bytes));
      if (block == nullptr) continue;
      for (size_t offset = bytes, remainder_bytes = 0; offset < block_bytes;
           offset += remainder_bytes) {
        // The largest block that fits.
        remainder_bytes = (block_bytes - offset) & ~(SizeClassStep(block_bytes - offset) - 1);
        PushFreeBlock(block + offset, remainder_bytes);
      }
      return block;
    }
    uncarved_bytes_ = std::max(bytes, NextChunkBytes());
    uncarved_ = NewChunk(uncarved_bytes_);
    chunks_.emplace_back(uncarved_, uncarved_bytes_);
    allocated_bytes_ += uncarved_bytes_;
  }
  uncarved_bytes_ -= bytes;
  return std::exchange(uncarved_, uncarved_ + bytes);
}

size_t BlockPool::NextChunkBytes() const {
  if (allocated_bytes_ >= kMultiHugePageThresholdBytes) return 4 * kHugePageBytes;
  if (allocated_bytes_ >= kHugePageThresholdBytes ||
      allocated_bytes_ + kHugePageBytes <= expected_bytes_) {
    return kHugePageBytes;
  }
  return kFirstChunkBytes << std::min(chunks_.size(), kChunkDoublings);
}

void* BlockPool::LinkLargeBlock(LargeBlockHeader* header) {
  *header = {nullptr, large_blocks_};
  if (large_blocks_ != nullptr) large_blocks_->previous = header;
  large_blocks_ = header;
  return header + 1;
}

BlockPool::LargeBlockHeader* BlockPool::UnlinkLargeBlock(void* block) {
  LargeBlockHeader* header = static_cast<LargeBlockHeader*>(block) - 1;
  if (header->next != nullptr) header->next->previous = header->previous;
  (header->previous != nullptr ? header->previous->next : large_blocks_) = header->next;
  return header;
}

}  // namespace tidemark::kv
