// Waits in tests for what other threads or processes do.
#ifndef TIDEMARK_COMMON_TESTING_AWAIT_H_
#define TIDEMARK_COMMON_TESTING_AWAIT_H_

#include <poll.h>

#include <chrono>

#include "absl/functional/function_ref.h"
#include "common/base/time.h"
#include "common/net/clock.h"

namespace tidemark::net {

// Evaluates `condition` again and again until it is true. Returns false if it is not within
// `timeout`, which also passes while a test has stopped net::Now().
inline bool Await(absl::FunctionRef<bool()> condition,
                  Duration timeout = Duration::Millis(30'000)) {
  constexpr int kRetryMs = 5;
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::microseconds(timeout.us);
  while (!condition()) {
    if (std::chrono::steady_clock::now() >= deadline) return false;
    poll(nullptr, 0, kRetryMs);
  }
  return true;
}

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_TESTING_AWAIT_H_
