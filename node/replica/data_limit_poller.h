// Polls the upstream's status for the size of the cluster's data and its limit, which the stream of
// changes does not carry.
#ifndef TIDEMARK_NODE_REPLICA_DATA_LIMIT_POLLER_H_
#define TIDEMARK_NODE_REPLICA_DATA_LIMIT_POLLER_H_

#include <algorithm>
#include <cstdint>

#include "node/replica/io.h"
#include "node/replica/upstream.h"

namespace tidemark::replica {

class DataLimit {
 public:
  explicit DataLimit(OutputPort* port) : port_(*port) {}

  // The cluster's data size limit as last reported, or zero if none is known.
  uint64_t max_bytes() const { return max_bytes_; }
  // The size of the cluster's data as last reported, including keys that this replica lacks.
  uint64_t data_bytes() const { return data_bytes_; }
  // Call this when the upstream or its control connection has changed. `current_upstream` may be
  // null.
  void UpstreamChanged(const Upstream* current_upstream) {
    request_ = 0;
    next_ = port_.now() + kInterval;
    if (current_upstream != nullptr && current_upstream->status())
      Take(*current_upstream->status());
  }
  // Fetches the data size limit sooner. Call this after a log entry that changed no key, since that
  // entry may have set the limit.
  void AskSoon() { next_ = std::min(next_, asked_at_ + kShortestInterval); }
  void Advance(Upstream* current_upstream) {
    if (current_upstream == nullptr || request_ != 0 || !port_.IsDue(next_)) return;
    request_ =
        current_upstream->Send(Lane::kControl, {.body = protocol::StatusRequest{.meta = true}});
    asked_at_ = port_.now();
    next_ = asked_at_ + kInterval;
  }
  // Handles the reply to this object's status request. Returns false for any other reply.
  bool Handle(const protocol::Reply& reply) {
    if (request_ == 0 || reply.to.request != request_) return false;
    request_ = 0;
    if (const auto* const ok = std::get_if<protocol::StatusOk>(&reply.body)) Take(*ok);
    return true;
  }

 private:
  static constexpr Duration kInterval = Duration::Millis(1'000);
  static constexpr Duration kShortestInterval = Duration::Millis(100);

  void Take(const protocol::StatusOk& status) {
    max_bytes_ = status.max_data_bytes;
    data_bytes_ = status.data_bytes.value_or(0);
  }

  OutputPort& port_;
  uint64_t max_bytes_ = 0;
  uint64_t data_bytes_ = 0;
  // The id of the outstanding status request, or 0.
  int64_t request_ = 0;
  Time asked_at_;
  Time next_;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_DATA_LIMIT_POLLER_H_
