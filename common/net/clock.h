// The real clock of a process.
#ifndef TIDEMARK_COMMON_NET_CLOCK_H_
#define TIDEMARK_COMMON_NET_CLOCK_H_

#include <atomic>
#include <cstdint>
#include <ctime>

#include "common/base/time.h"

namespace tidemark::net {

// Returns the monotonic time since the first call in this process. Unlike steady_clock, it advances
// while the machine is suspended. Otherwise a node would wake up and consider its data fresh.
inline Time Now() {
  const auto since_boot = [] {
    timespec now{};
    clock_gettime(CLOCK_BOOTTIME, &now);
    return int64_t{now.tv_sec} * 1'000'000 + now.tv_nsec / 1'000;
  };
  // An initializer would run under a lock, which a child inherits if another thread forks just
  // then.
  static constinit std::atomic<int64_t> start = 0;
  if (int64_t unset = 0; start == unset) start.compare_exchange_strong(unset, since_boot());
  return Time{since_boot() - start};
}

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_NET_CLOCK_H_
