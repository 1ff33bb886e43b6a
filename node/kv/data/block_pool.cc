#include "node/kv/data/block_pool.h"

#include <sys/mman.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <new>
#include <utility>

#include "common/base/assert.h"

namespace tidemark::kv {
namespace {

// Each chunk is twice as large as the one before: a fork that changes only one key needs little
// memory.
constexpr size_t kFirstChunk = 4 << 10;
constexpr size_t kLargestChunk = 256 << 10;
constexpr size_t kDoublings = 6;
static_assert(kFirstChunk << kDoublings == kLargestChunk);

// A large pool asks for huge pages. Otherwise nearly each look-up also misses the TLB, and a start
// spends a quarter of its time on that and on page faults. Such a chunk costs the process a mapping
// or two, so those of a very large pool have several huge pages.
constexpr size_t kChunksBeforeHugePages = 32;
constexpr size_t kChunksOfOneHugePage = 32;
constexpr size_t kHugePage = 2 << 20;

size_t HugeChunkBytes(size_t number) {
  return number < kChunksBeforeHugePages + kChunksOfOneHugePage ? kHugePage : 4 * kHugePage;
}

char* NewHugeChunk(size_t bytes) {
  void* const chunk = ::operator new (bytes, std::align_val_t{kHugePage});
  (void)madvise(chunk, bytes, MADV_HUGEPAGE);
  return static_cast<char*>(chunk);
}

// The allocator may use the range for a few small objects next.
void DeleteHugeChunk(char* chunk, size_t bytes) {
  (void)madvise(chunk, bytes, MADV_NOHUGEPAGE);
  ::operator delete (chunk, std::align_val_t{kHugePage});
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
  for (size_t i = 0; i < chunks_.size(); ++i) {
    i < kChunksBeforeHugePages ? ::operator delete(chunks_[i])
                               : DeleteHugeChunk(chunks_[i], HugeChunkBytes(i));
  }
  while (large_ != nullptr) ::operator delete(std::exchange(large_, large_->next));
}

size_t BlockPool::StepAt(size_t bytes) {
  if (bytes <= kFine) return kFineStep;
  return bytes <= kCoarse ? kCoarseStep : kWideStep;
}

size_t BlockPool::RoundUp(size_t bytes) {
  if (bytes > kMaxPooled) return bytes;
  const size_t step = StepAt(bytes);
  return (bytes + step - 1) & ~(step - 1);
}

// jemalloc has four size classes between two powers of two, and adds a page to a large block.
size_t BlockPool::Footprint(size_t bytes) {
  if (bytes <= kMaxPooled) return RoundUp(bytes);
  constexpr size_t kPage = 4 << 10;
  const size_t step = std::bit_floor(bytes) / 4;
  return ((sizeof(Large) + bytes + step - 1) & ~(step - 1)) + kPage;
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
    // Divides a larger block that is free. Otherwise the memory of many deleted items could never
    // be used for smaller ones.
    for (size_t size = RoundUp(bytes + 1); size <= kMaxPooled; size = RoundUp(size + 1)) {
      char* const block = static_cast<char*>(PopFree(size));
      if (block == nullptr) continue;
      for (size_t at = bytes, rest = 0; at < size; at += rest) {
        rest = (size - at) & ~(StepAt(size - at) - 1);  // the largest block that fits
        PushFree(block + at, rest);
      }
      return block;
    }
    if (chunks_.size() < kChunksBeforeHugePages) {
      fresh_bytes_ = std::max(bytes, kFirstChunk << std::min(chunks_.size(), kDoublings));
      fresh_ = static_cast<char*>(::operator new(fresh_bytes_));
    } else {
      fresh_bytes_ = HugeChunkBytes(chunks_.size());
      fresh_ = NewHugeChunk(fresh_bytes_);
    }
    chunks_.push_back(fresh_);
    held_ += fresh_bytes_;
  }
  fresh_bytes_ -= bytes;
  return std::exchange(fresh_, fresh_ + bytes);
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
