// The allocator keeps freed pages for ten seconds, which saves page faults. But a container counts
// these pages, and a busy process frees gigabytes in that time. So a thread makes the allocator
// return them whenever the resident memory nears its limit.
#ifndef TIDEMARK_NODE_NET_PAGE_PURGER_H_
#define TIDEMARK_NODE_NET_PAGE_PURGER_H_

#include <cstdint>
#include <functional>
#include <future>
#include <thread>

namespace tidemark::net {

class PagePurger {
 public:
  // `memory` returns the limit. The thread calls it now and then: a container can be resized.
  explicit PagePurger(std::function<uint64_t()> memory);
  ~PagePurger();

 private:
  std::promise<void> stop_;
  std::thread thread_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PAGE_PURGER_H_
