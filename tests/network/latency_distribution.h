// The distribution of times that were measured.
#ifndef TIDEMARK_TESTS_NETWORK_LATENCY_DISTRIBUTION_H_
#define TIDEMARK_TESTS_NETWORK_LATENCY_DISTRIBUTION_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "common/base/assert.h"

namespace tidemark::network {

class LatencyDistribution {
 public:
  explicit LatencyDistribution(std::vector<int64_t> latencies_us)
      : sorted_us_(std::move(latencies_us)) {
    TM_ASSERT(!sorted_us_.empty());
    std::ranges::sort(sorted_us_);
  }

  // Returns the given percentile of the times, in milliseconds.
  double PercentileMs(size_t percent) const {
    return static_cast<double>(sorted_us_[(sorted_us_.size() - 1) * percent / 100]) / 1e3;
  }
  std::string ToString() const {
    char text[200];
    std::snprintf(text, sizeof text, "%zu, p50 %.2f ms, p99 %.2f ms, the longest %.2f ms",
                  sorted_us_.size(), PercentileMs(50), PercentileMs(99), PercentileMs(100));
    return text;
  }

 private:
  std::vector<int64_t> sorted_us_;
};

}  // namespace tidemark::network

#endif  // TIDEMARK_TESTS_NETWORK_LATENCY_DISTRIBUTION_H_
