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

class Observer {
 public:
  void Emit(const server::Event& event);
  // Call after each step of the server.
  void Stepped(const raft::Raft& raft, Time begun_at, Time now);
  void set_data_capacity(uint64_t bytes) { data_capacity_ = bytes; }
  void CountGuardLimit() { ++guard_limits_; }

  void Expose(Time now, Exposition* out) const;

 private:
  // The log entry whose disk sync is being timed. Only one is timed at a time.
  struct Sync {
    Index index;
    Time begun_at;
  };

  TimeHistogram steps_;
  TimeHistogram syncs_;
  std::optional<Sync> sync_;
  uint64_t elections_won_ = 0;
  uint64_t leaders_lost_ = 0;
  uint64_t data_capacity_ = 0;
  uint64_t guard_limits_ = 0;
  bool disk_full_ = false;
  raft::BootId boot_id_;
};

}  // namespace tidemark::monitoring

#endif  // TIDEMARK_NODE_MONITORING_METRICS_OBSERVER_H_
