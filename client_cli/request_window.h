// Decides how many large requests of similar size a command keeps in flight.
//
// The window is sized so that a request takes twice as long as the fastest one so far. On a
// high-latency link, it doubles each round trip until the link is full. On a low-bandwidth link or
// at a busy node, only one request waits in a queue.
#ifndef TIDEMARK_CLIENT_CLI_REQUEST_WINDOW_H_
#define TIDEMARK_CLIENT_CLI_REQUEST_WINDOW_H_

#include <algorithm>
#include <cstddef>

#include "common/base/time.h"

namespace tidemark::cli {

class Window {
 public:
  // `timeout` is the per-request timeout. The window aims to keep each request below half of it.
  Window(size_t max_size, Duration timeout) : max_size_(max_size), timeout_(timeout) {}

  size_t size() const { return size_; }

  // Adapts the window to a reply. `in_flight` is the number of outstanding requests just after this
  // one was sent.
  void OnAnswer(Duration took, size_t in_flight) {
    took = std::max(took, Duration{1});
    fastest_ = std::min(fastest_, took);
    const auto wanted_us = static_cast<size_t>(std::min(fastest_.us * 2, timeout_.us / 2));
    size_ = std::clamp<size_t>(in_flight * wanted_us / static_cast<size_t>(took.us), 1, max_size_);
  }

 private:
  const size_t max_size_;
  const Duration timeout_;
  size_t size_ = 1;
  Duration fastest_ = timeout_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_REQUEST_WINDOW_H_
