// A thread that makes the allocator release freed pages when the resident memory nears its limit.
// The allocator normally keeps them for ten seconds, to save page faults. A busy process frees
// gigabytes in that time, and a container's limit counts them.
#ifndef TIDEMARK_NODE_MEMORY_PAGE_PURGER_H_
#define TIDEMARK_NODE_MEMORY_PAGE_PURGER_H_

#include <cstdint>
#include <functional>
#include <future>
#include <thread>

namespace tidemark::net {

class PagePurger {
 public:
  // `memory_limit` returns the memory limit. It is called periodically, because a container can be
  // resized.
  explicit PagePurger(std::function<uint64_t()> memory_limit);
  ~PagePurger();

 private:
  std::promise<void> stop_;
  std::thread thread_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_MEMORY_PAGE_PURGER_H_
