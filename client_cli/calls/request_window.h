// Decides how many large requests of similar size a command keeps in flight.
//
// The window is sized so that a request takes twice as long as the fastest one so far. On a
// high-latency link, it doubles each round trip until the link is full. On a low-bandwidth link or
// at a busy node, only one request waits in a queue.
#ifndef TIDEMARK_CLIENT_CLI_CALLS_REQUEST_WINDOW_H_
#define TIDEMARK_CLIENT_CLI_CALLS_REQUEST_WINDOW_H_

#include <algorithm>
#include <cstddef>

#include "common/base/time.h"

namespace tidemark::cli {

class RequestWindow {
 public:
  // `timeout` is the per-request timeout. The window aims to keep each request below half of it.
  RequestWindow(size_t max_size, Duration timeout) : max_size_(max_size), timeout_(timeout) {}

  size_t size() const { return size_; }

  // Adapts the window to a reply. `in_flight_count` is the number of outstanding requests just
  // after this one was sent.
  void OnReply(Duration latency, size_t in_flight_count) {
    latency = std::max(latency, Duration{1});
    min_latency_ = std::min(min_latency_, latency);
    const auto target_latency_us =
        static_cast<size_t>(std::min(min_latency_.us * 2, timeout_.us / 2));
    size_ = std::clamp<size_t>(
        in_flight_count * target_latency_us / static_cast<size_t>(latency.us), 1, max_size_);
  }

 private:
  const size_t max_size_;
  const Duration timeout_;
  size_t size_ = 1;
  Duration min_latency_ = timeout_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_CALLS_REQUEST_WINDOW_H_
