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
  static constexpr auto kBoundsUs =
      std::to_array<int64_t>({100, 250, 500, 1'000, 2'500, 5'000, 10'000, 25'000, 50'000, 100'000,
                              250'000, 500'000, 1'000'000, 2'500'000, 10'000'000});
  struct Histogram {
    std::array<uint64_t, kBoundsUs.size() + 1> counts = {};
    Duration sum;
  };

  // Call from one thread only: the increments are not atomic.
  void Add(RequestType type, Duration took) {
    size_t bucket = 0;
    while (bucket < kBoundsUs.size() && took.us > kBoundsUs[bucket]) ++bucket;
    OfType& times = types_[static_cast<size_t>(type)];
    times.counts[bucket].store(times.counts[bucket].load(kRelaxed) + 1, kRelaxed);
    times.sum_us.store(times.sum_us.load(kRelaxed) + took.us, kRelaxed);
  }

  // Adds the times of `type` to `all`. Thread-safe.
  void MergeInto(RequestType type, Histogram* all) const {
    const OfType& times = types_[static_cast<size_t>(type)];
    for (size_t i = 0; i < times.counts.size(); ++i)
      all->counts[i] += times.counts[i].load(kRelaxed);
    all->sum.us += times.sum_us.load(kRelaxed);
  }

 private:
  static constexpr auto kRelaxed = std::memory_order_relaxed;
  struct OfType {
    std::array<std::atomic<uint64_t>, kBoundsUs.size() + 1> counts;
    std::atomic<int64_t> sum_us;
  };
  std::array<OfType, kRequestTypeNames.size()> types_ = {};
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_REQUEST_TIMES_H_
