// Histograms of how long the requests of one I/O thread have taken.
#ifndef TIDEMARK_NODE_NET_CLIENTS_REQUEST_TIMES_H_
#define TIDEMARK_NODE_NET_CLIENTS_REQUEST_TIMES_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "common/base/time.h"
#include "node/net/clients/request_counts.h"

namespace tidemark::net {

class RequestTimes {
 public:
  static constexpr auto kBucketBoundsUs =
      std::to_array<int64_t>({100, 250, 500, 1'000, 2'500, 5'000, 10'000, 25'000, 50'000, 100'000,
                              250'000, 500'000, 1'000'000, 2'500'000, 10'000'000});
  struct Histogram {
    std::array<uint64_t, kBucketBoundsUs.size() + 1> counts = {};
    Duration sum;
  };

  // Call from one thread only: the increments are not atomic.
  void Add(RequestType type, Duration duration) {
    size_t bucket = 0;
    while (bucket < kBucketBoundsUs.size() && duration.us > kBucketBoundsUs[bucket]) ++bucket;
    AtomicHistogram& histogram = histograms_by_type_[static_cast<size_t>(type)];
    histogram.counts[bucket].store(histogram.counts[bucket].load(kRelaxed) + 1, kRelaxed);
    histogram.sum_us.store(histogram.sum_us.load(kRelaxed) + duration.us, kRelaxed);
  }

  // Adds the times of `type` to `total`. Thread-safe.
  void MergeInto(RequestType type, Histogram* total) const {
    const AtomicHistogram& histogram = histograms_by_type_[static_cast<size_t>(type)];
    for (size_t i = 0; i < histogram.counts.size(); ++i) {
      total->counts[i] += histogram.counts[i].load(kRelaxed);
    }
    total->sum.us += histogram.sum_us.load(kRelaxed);
  }

 private:
  static constexpr auto kRelaxed = std::memory_order_relaxed;
  struct AtomicHistogram {
    std::array<std::atomic<uint64_t>, kBucketBoundsUs.size() + 1> counts;
    std::atomic<int64_t> sum_us;
  };
  std::array<AtomicHistogram, kRequestTypeNames.size()> histograms_by_type_ = {};
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_REQUEST_TIMES_H_
