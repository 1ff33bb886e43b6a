// The time of a process that runs in real time.
#ifndef TIDEMARK_COMMON_NET_CLOCK_H_
#define TIDEMARK_COMMON_NET_CLOCK_H_

#include <cstdint>
#include <ctime>

#include "common/base/time.h"

namespace tidemark::net {

// Since the first call of this process; never falls. Unlike steady_clock it goes on while the
// machine is suspended: otherwise a node would wake up and take its data for fresh.
inline Time Now() {
  const auto since_boot = [] {
    timespec now{};
    clock_gettime(CLOCK_BOOTTIME, &now);
    return int64_t{now.tv_sec} * 1'000'000 + now.tv_nsec / 1'000;
  };
  static const int64_t start = since_boot();
  return Time{since_boot() - start};
}

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_NET_CLOCK_H_
