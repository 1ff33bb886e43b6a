// The time of a node that serves a network.
#ifndef TIDEMARK_COMMON_NET_CLOCK_H_
#define TIDEMARK_COMMON_NET_CLOCK_H_

#include <chrono>

#include "common/base/time.h"

namespace tidemark::net {

// Since the first call of this process; never falls.
inline Time Now() {
  static const auto start = std::chrono::steady_clock::now();
  const auto since = std::chrono::steady_clock::now() - start;
  return Time{std::chrono::duration_cast<std::chrono::microseconds>(since).count()};
}

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_NET_CLOCK_H_
