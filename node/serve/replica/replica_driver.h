// Runs a read replica: it serves clients over the network, and is itself a client of its upstream
// servers.
#ifndef TIDEMARK_NODE_SERVE_REPLICA_REPLICA_DRIVER_H_
#define TIDEMARK_NODE_SERVE_REPLICA_REPLICA_DRIVER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "node/log_messages/link_notices.h"
#include "node/memory/memory_guard.h"
#include "node/monitoring/time_histogram.h"
#include "node/replica/replica.h"
#include "node/serve/driver.h"
#include "node/serve/replica/upstream_inputs.h"
#include "node/serve/replica/upstream_port.h"

namespace tidemark::net {

struct ReplicaOptions : ClientServingOptions {
  UpstreamOptions upstreams;
  replica::Options replica;
  // Whether the history of recent changes (kept for watchers) may grow beyond change_history_bytes
  // while memory is free.
  bool history_may_grow = false;
  // Returns the current result of ReplicaDataCapacity. Null with --memory-guard=off.
  std::function<uint64_t(uint64_t extra_message_bytes)> data_capacity;
};

class ReplicaDriver final : public Driver {
 public:
  // `signals` and `log` must outlive this object.
  ReplicaDriver(const ReplicaOptions& options, Signals* signals, logging::Log* log);
  ~ReplicaDriver() override;

 private:
  // Overrides of Driver.
  absl::Status StartCore() override;
  void Step() override;
  Time CoreDeadline() const override { return deadline_; }
  bool CoreHasWork() const override { return !upstream_inputs_.empty(); }
  // A replica has no leadership to hand over. It uses this shutdown phase to tell its upstream that
  // it is stopping.
  bool MustHandOver() const override { return true; }
  bool HasHandedOver() const override { return replica_.has_signed_off(); }

  void UpdateCopyMemoryLimit(Time now);
  // Divides the free memory between the client connections and the change history.
  void DistributeFreeMemory(Time now);
  void ExecuteOutput(replica::Output* out);

  const UpstreamOptions upstream_options_;
  const uint64_t min_history_bytes_;
  const bool history_may_grow_;
  std::function<uint64_t()> data_capacity_;
  Time next_limit_update_at_;
  // On a replica, the MemoryGuard only computes the free memory, and sets no data limit.
  std::optional<MemoryGuard> memory_guard_;
  replica::Replica replica_;
  std::unique_ptr<UpstreamPort> upstream_port_;
  UpstreamInputs upstream_inputs_;
  std::vector<replica::Input> inputs_;  // inputs for the next step
  Time deadline_;
  monitoring::TimeHistogram step_histogram_;
  log_messages::LinkNotices link_notices_{"its upstream"};
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_SERVE_REPLICA_REPLICA_DRIVER_H_
