// A histogram of the durations of the server's steps. No heartbeat can be sent during a step.
#ifndef TIDEMARK_NODE_SERVE_STEP_TIMES_H_
#define TIDEMARK_NODE_SERVE_STEP_TIMES_H_

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <string>

#include "common/base/concat.h"
#include "common/base/time.h"

namespace tidemark::net {

class StepTimes {
 public:
  void Add(Duration step) {
    const auto us = static_cast<uint64_t>(std::max<int64_t>(step.us, 0));
    ++histogram_[std::min<size_t>(std::bit_width(us), histogram_.size() - 1)];
    ++count_;
    longest_ = std::max(longest_, step);
  }

  // Returns the (1 - 1/`n`) quantile of the step durations, in microseconds rounded up to a power
  // of two.
  Duration TailQuantile(uint64_t n) const {
    uint64_t slower_steps = 0;
    for (size_t bits = histogram_.size(); bits > 0; --bits) {
      slower_steps += histogram_[bits - 1];
      if (slower_steps * n > count_) return Duration{int64_t{1} << (bits - 1)};
    }
    return Duration{};
  }

  std::string ToString() const {
    return Concat(count_, " steps, 99.9 % of them within ", TailQuantile(1'000).us,
                  " us, the longest in ", longest_.us, " us");
  }

 private:
  std::array<uint64_t, 32> histogram_ = {};  // indexed by bit_width(microseconds)
  uint64_t count_ = 0;
  Duration longest_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_SERVE_STEP_TIMES_H_
