// Records when each message between nodes was sent, and whether and when it arrived.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_TRACER_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_TRACER_H_

#include <cstdint>
#include <functional>
#include <map>

#include "cluster/world.h"
#include "harness/workload/trace.h"

namespace tidemark::transcript {

class NetworkTracer final : public cluster::Network::Observer {
 public:
  // Forwards all network events to `recording`, which may be null.
  NetworkTracer(const cluster::World& world, cluster::Network::Observer* recording)
      : world_(world), recording_(recording) {}

  using Delivery = cluster::Network::Delivery;

  workload::Trace& trace() { return trace_; }

  // Called after each message arrives; may be null. A fault injected by this callback affects only
  // later messages.
  std::function<void(const Delivery&)> on_arrival;

 private:
  void OnSent(uint64_t message_id, Time now) override;
  void OnArrived(uint64_t message_id, const Delivery& delivery, Time now) override;
  void OnLost(uint64_t message_id, const Delivery& delivery, Time now) override;
  void AddToTrace(uint64_t message_id, const Delivery& delivery, Time arrived_at);

  const cluster::World& world_;
  cluster::Network::Observer* const recording_;
  workload::Trace trace_;
  std::map<uint64_t, Time> send_times_;  // send times of the messages in flight
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_TRACER_H_
