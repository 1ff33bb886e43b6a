// Waits in tests for what other threads or processes do.
#ifndef TIDEMARK_COMMON_TESTING_AWAIT_H_
#define TIDEMARK_COMMON_TESTING_AWAIT_H_

#include <poll.h>

#include "absl/functional/function_ref.h"
#include "common/base/time.h"
#include "common/net/clock.h"

namespace tidemark::net {

// Evaluates `condition` again and again until it is true. Returns false if it is not within
// `timeout`.
inline bool Await(absl::FunctionRef<bool()> condition,
                  Duration timeout = Duration::Millis(30'000)) {
  constexpr int kRetryMs = 5;
  const Time deadline = Now() + timeout;
  while (!condition()) {
    if (Now() >= deadline) return false;
    poll(nullptr, 0, kRetryMs);
  }
  return true;
}

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_TESTING_AWAIT_H_
