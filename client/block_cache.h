// Memory for the elements of maps and sets that come and go with each call. A freed block is kept
// for the next element. Unlike the standard pools, it gives back what a burst of calls has needed.
#ifndef TIDEMARK_CLIENT_BLOCK_CACHE_H_
#define TIDEMARK_CLIENT_BLOCK_CACHE_H_

#include <cstddef>
#include <memory_resource>
#include <new>
#include <vector>

namespace tidemark::client {

// Not thread-safe. Must outlive its containers.
class BlockCache final : public std::pmr::memory_resource {
 public:
  BlockCache() = default;
  BlockCache(const BlockCache&) = delete;
  BlockCache& operator=(const BlockCache&) = delete;
  ~BlockCache() override {
    for (const FreeList& list : free_lists_) {
      for (void* const block : list.blocks) operator delete(block);
    }
  }

 private:
#ifdef __SANITIZE_ADDRESS__
  static constexpr size_t kMaxBlocksPerSize = 0;  // reuse would hide a use after free
#else
  static constexpr size_t kMaxBlocksPerSize = 256;
#endif

  struct FreeList {
    size_t block_bytes = 0;
    std::vector<void*> blocks = {};
  };

  std::vector<void*>& FreeBlocksOf(size_t bytes) {
    for (FreeList& list : free_lists_) {
      if (list.block_bytes == bytes) return list.blocks;
    }
    return free_lists_.emplace_back(bytes).blocks;
  }
  void* do_allocate(size_t bytes, size_t /*alignment*/) override {
    std::vector<void*>& blocks = FreeBlocksOf(bytes);
    if (blocks.empty()) return operator new(bytes);
    void* const block = blocks.back();
    blocks.pop_back();
    return block;
  }
  void do_deallocate(void* block, size_t bytes, size_t /*alignment*/) override {
    std::vector<void*>& blocks = FreeBlocksOf(bytes);
    if (blocks.size() == kMaxBlocksPerSize) return operator delete(block);
    blocks.push_back(block);
  }
  bool do_is_equal(const memory_resource& other) const noexcept override { return this == &other; }

  std::vector<FreeList> free_lists_;
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_BLOCK_CACHE_H_
