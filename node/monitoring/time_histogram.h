// A histogram of durations, such as those of event loop steps or disk syncs.
#ifndef TIDEMARK_NODE_MONITORING_TIME_HISTOGRAM_H_
#define TIDEMARK_NODE_MONITORING_TIME_HISTOGRAM_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "common/base/time.h"
#include "node/monitoring/exposition.h"

namespace tidemark::monitoring {

class TimeHistogram {
 public:
  void Add(Duration time) {
    size_t bucket = 0;
    while (bucket < kBucketBoundsUs.size() && time.us > kBucketBoundsUs[bucket]) ++bucket;
    ++counts_[bucket];
    sum_.us += time.us;
  }
  void Expose(std::string_view name, std::string_view help, Exposition* out) const {
    out->AddHistogram(name, help, kBucketBoundsUs, counts_, sum_);
  }

 private:
  static constexpr auto kBucketBoundsUs =
      std::to_array<int64_t>({50, 100, 250, 500, 1'000, 2'500, 5'000, 10'000, 25'000, 50'000,
                              100'000, 250'000, 500'000, 1'000'000, 5'000'000});

  std::array<uint64_t, kBucketBoundsUs.size() + 1> counts_ = {};
  Duration sum_;
};

}  // namespace tidemark::monitoring

#endif  // TIDEMARK_NODE_MONITORING_TIME_HISTOGRAM_H_
