// Accumulates the counters and histograms that the server itself does not keep. Use it only from
// the server's step loop.
#ifndef TIDEMARK_NODE_MONITORING_METRICS_OBSERVER_H_
#define TIDEMARK_NODE_MONITORING_METRICS_OBSERVER_H_

#include <cstdint>
#include <optional>

#include "common/base/time.h"
#include "node/monitoring/exposition.h"
#include "node/monitoring/time_histogram.h"
#include "node/raft/raft.h"
#include "node/server/events.h"

namespace tidemark::monitoring {

class MetricsObserver {
 public:
  void OnEvent(const server::Event& event);
  // Call after each step of the server.
  void OnStepFinished(const raft::Raft& raft, Time started_at, Time now);
  void set_data_capacity(uint64_t bytes) { data_capacity_bytes_ = bytes; }
  void OnMemoryGuardLimitSet() { ++memory_guard_limit_count_; }

  void Expose(Time now, Exposition* out) const;

 private:
  // The log entry whose disk sync is being timed. Only one is timed at a time.
  struct TimedSync {
    Index index;
    Time started_at;
  };

  TimeHistogram step_histogram_;
  TimeHistogram sync_histogram_;
  std::optional<TimedSync> timed_sync_;
  uint64_t elections_won_ = 0;
  uint64_t leaders_lost_ = 0;
  uint64_t data_capacity_bytes_ = 0;
  uint64_t memory_guard_limit_count_ = 0;
  bool is_disk_full_ = false;
  raft::BootId boot_id_;
};

}  // namespace tidemark::monitoring

#endif  // TIDEMARK_NODE_MONITORING_METRICS_OBSERVER_H_
