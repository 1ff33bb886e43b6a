// The distribution of times that were measured.
#ifndef TIDEMARK_VERIFICATION_NETWORK_LATENCY_DISTRIBUTION_H_
#define TIDEMARK_VERIFICATION_NETWORK_LATENCY_DISTRIBUTION_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "common/base/assert.h"

namespace tidemark::network {

class Times {
 public:
  explicit Times(std::vector<int64_t> us) : us_(std::move(us)) {
    TM_ASSERT(!us_.empty());
    std::sort(us_.begin(), us_.end());
  }

  // Returns the given percentile of the times, in milliseconds.
  double Ms(size_t percent) const {
    return static_cast<double>(us_[(us_.size() - 1) * percent / 100]) / 1e3;
  }
  std::string ToString() const {
    char text[200];
    std::snprintf(text, sizeof text, "%zu, p50 %.2f ms, p99 %.2f ms, the longest %.2f ms",
                  us_.size(), Ms(50), Ms(99), Ms(100));
    return text;
  }

 private:
  std::vector<int64_t> us_;
};

}  // namespace tidemark::network

#endif  // TIDEMARK_VERIFICATION_NETWORK_LATENCY_DISTRIBUTION_H_
