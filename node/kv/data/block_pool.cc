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

// Chunks start small and double up to kLargestChunk, so a pool with few items needs little memory.
constexpr size_t kFirstChunk = 4 << 10;
constexpr size_t kLargestChunk = 256 << 10;
constexpr size_t kDoublings = 6;
static_assert(kFirstChunk << kDoublings == kLargestChunk);

// Large pools use huge pages, because TLB misses and page faults would otherwise take a quarter of
// the startup time. Small pools do not, because even a barely used huge page takes 2 MiB of RAM.
// Very large pools use several huge pages per chunk, to need fewer memory mappings.
constexpr size_t kHugePage = 2 << 20;
constexpr size_t kHeldBeforeHugePages = 10 * kHugePage;
constexpr size_t kHeldBeforeSeveralHugePages = 256 * kHugePage;

char* NewChunk(size_t bytes) {
  if (bytes < kHugePage) return static_cast<char*>(::operator new(bytes));
  void* const chunk = ::operator new (bytes, std::align_val_t{kHugePage});
  (void)madvise(chunk, bytes, MADV_HUGEPAGE);
  return static_cast<char*>(chunk);
}

// Returns the chunk's pages to the kernel at once, because the allocator keeps freed pages for
// seconds and often cannot reuse them. Partial pages at either end stay, since they may hold other
// objects.
void ReturnPages(std::span<char> chunk) {
  const auto page = static_cast<size_t>(getpagesize());
  const size_t before = -reinterpret_cast<uintptr_t>(chunk.data()) % page;
  if (chunk.size() < before + page) return;
  (void)madvise(chunk.data() + before, (chunk.size() - before) / page * page, MADV_DONTNEED);
}

void DeleteChunk(std::span<char> chunk) {
  if (chunk.size() >= kLargestChunk) ReturnPages(chunk);
  if (chunk.size() < kHugePage) return ::operator delete(chunk.data());
  // Turn huge pages off, because the allocator may reuse this range for a few small objects.
  (void)madvise(chunk.data(), chunk.size(), MADV_NOHUGEPAGE);
  ::operator delete (chunk.data(), std::align_val_t{kHugePage});
}

// AddressSanitizer detects the use of a freed block only if the general allocator has freed it. So
// under AddressSanitizer each block is allocated separately.
#ifdef __SANITIZE_ADDRESS__
constexpr bool kEachByItself = true;
#else
constexpr bool kEachByItself = false;
#endif

}  // namespace

BlockPool::~BlockPool() {
  for (const std::span<char> chunk : chunks_) DeleteChunk(chunk);
  while (large_ != nullptr) ::operator delete(std::exchange(large_, large_->next));
}

size_t BlockPool::StepAt(size_t bytes) {
  if (bytes <= kFine) return kFineStep;
  return bytes <= kCoarse ? kCoarseStep : kWideStep;
}

// Rounds a large block up to one of jemalloc's size classes, of which there are four per doubling.
size_t BlockPool::RoundUp(size_t bytes) {
  const size_t head = bytes > kMaxPooled ? sizeof(Large) : 0;
  const size_t step = bytes > kMaxPooled ? std::bit_floor(head + bytes) / 4 : StepAt(bytes);
  return ((head + bytes + step - 1) & ~(step - 1)) - head;
}

// For a large block, includes the extra page that jemalloc adds.
size_t BlockPool::Footprint(size_t bytes) {
  constexpr size_t kPage = 4 << 10;
  return RoundUp(bytes) + (bytes > kMaxPooled ? sizeof(Large) + kPage : 0);
}

size_t BlockPool::SizeClass(size_t bytes) {
  if (bytes <= kFine) return bytes / kFineStep;
  if (bytes <= kCoarse) return kFine / kFineStep + (bytes - kFine) / kCoarseStep;
  return kUpToCoarse + (bytes - kCoarse) / kWideStep;
}

void* BlockPool::Take(size_t bytes) {
  if (bytes <= kMaxPooled) used_ += bytes;
  if (kEachByItself) held_ = std::max(held_, used_);
  if (kEachByItself || bytes > kMaxPooled) {
    return Link(new (::operator new(sizeof(Large) + bytes)) Large);
  }
  void* const block = PopFree(bytes);
  return block != nullptr ? block : TakeFresh(bytes);
}

void BlockPool::Give(void* block, size_t bytes) {
  if (bytes <= kMaxPooled) used_ -= bytes;
  if (kEachByItself || bytes > kMaxPooled) return ::operator delete(Unlink(block));
  PushFree(block, bytes);
}

void* BlockPool::TakeOver(BlockPool* other, void* block, size_t bytes) {
  if (bytes > kMaxPooled) return Link(other->Unlink(block));
  void* const copy = std::memcpy(Take(bytes), block, bytes);
  other->Give(block, bytes);
  return copy;
}

void* BlockPool::PopFree(size_t bytes) {
  Free*& free = free_[SizeClass(bytes)];
  return free == nullptr ? nullptr : std::exchange(free, free->next);
}

void BlockPool::PushFree(void* block, size_t bytes) {
  Free*& free = free_[SizeClass(bytes)];
  free = new (block) Free{free};
}

void* BlockPool::TakeFresh(size_t bytes) {
  TM_ASSERT(RoundUp(bytes) == bytes);
  if (bytes > fresh_bytes_) {
    // Split a larger free block, if there is one. Otherwise the memory of many deleted items could
    // never be used for smaller ones.
    for (size_t size = RoundUp(bytes + 1); size <= kMaxPooled; size = RoundUp(size + 1)) {
      char* const block = static_cast<char*>(PopFree(size));
      if (block == nullptr) continue;
      for (size_t at = bytes, rest = 0; at < size; at += rest) {
        rest = (size - at) & ~(StepAt(size - at) - 1);  // the largest block that fits
        PushFree(block + at, rest);
      }
      return block;
    }
    fresh_bytes_ = std::max(bytes, NextChunkBytes());
    fresh_ = NewChunk(fresh_bytes_);
    chunks_.emplace_back(fresh_, fresh_bytes_);
    held_ += fresh_bytes_;
  }
  fresh_bytes_ -= bytes;
  return std::exchange(fresh_, fresh_ + bytes);
}

size_t BlockPool::NextChunkBytes() const {
  if (held_ >= kHeldBeforeSeveralHugePages) return 4 * kHugePage;
  if (held_ >= kHeldBeforeHugePages || held_ + kHugePage <= expected_bytes_) return kHugePage;
  return kFirstChunk << std::min(chunks_.size(), kDoublings);
}

void* BlockPool::Link(Large* large) {
  *large = {nullptr, large_};
  if (large_ != nullptr) large_->previous = large;
  large_ = large;
  return large + 1;
}

BlockPool::Large* BlockPool::Unlink(void* block) {
  Large* large = static_cast<Large*>(block) - 1;
  if (large->next != nullptr) large->next->previous = large->previous;
  (large->previous != nullptr ? large->previous->next : large_) = large->next;
  return large;
}

}  // namespace tidemark::kv
