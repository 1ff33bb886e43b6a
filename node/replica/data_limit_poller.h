// Polls the upstream's status for the size of the cluster's data and its limit, which the stream of
// changes does not carry.
#ifndef TIDEMARK_NODE_REPLICA_DATA_LIMIT_POLLER_H_
#define TIDEMARK_NODE_REPLICA_DATA_LIMIT_POLLER_H_

#include <algorithm>
#include <cstdint>

#include "node/replica/io.h"
#include "node/replica/upstream.h"

namespace tidemark::replica {

class DataLimitPoller {
 public:
  explicit DataLimitPoller(OutputPort* port) : port_(*port) {}

  // The cluster's data size limit as last reported, or zero if none is known.
  uint64_t max_data_bytes() const { return max_data_bytes_; }
  // The size of the cluster's data as last reported, including keys that this replica lacks.
  uint64_t data_bytes() const { return data_bytes_; }
  // Call this when the upstream or its control connection has changed. `current_upstream` may be
  // null.
  void OnUpstreamChanged(const Upstream* current_upstream) {
    pending_request_id_ = 0;
    next_poll_at_ = port_.now() + kPollInterval;
    if (current_upstream != nullptr && current_upstream->status()) {
      RecordStatus(*current_upstream->status());
    }
  }
  // Fetches the data size limit sooner. Call this after a log entry that changed no key, since that
  // entry may have set the limit.
  void PollSoon() { next_poll_at_ = std::min(next_poll_at_, last_poll_at_ + kMinPollInterval); }
  void MaybePoll(Upstream* current_upstream) {
    if (current_upstream == nullptr || pending_request_id_ != 0 || !port_.IsDue(next_poll_at_)) {
      return;
    }
    pending_request_id_ =
        current_upstream->Send(Channel::kControl, {.body = protocol::StatusRequest{.meta = true}});
    last_poll_at_ = port_.now();
    next_poll_at_ = last_poll_at_ + kPollInterval;
  }
  // Handles the reply to this object's status request. Returns false for any other reply.
  bool TryHandleReply(const protocol::Reply& reply) {
    if (pending_request_id_ == 0 || reply.to.msg_id != pending_request_id_) return false;
    pending_request_id_ = 0;
    if (const auto* const ok = std::get_if<protocol::StatusOk>(&reply.body)) RecordStatus(*ok);
    return true;
  }

 private:
  static constexpr Duration kPollInterval = Duration::Millis(1'000);
  static constexpr Duration kMinPollInterval = Duration::Millis(100);

  void RecordStatus(const protocol::StatusOk& status) {
    max_data_bytes_ = status.max_data_bytes;
    data_bytes_ = status.data_bytes.value_or(0);
  }

  OutputPort& port_;
  uint64_t max_data_bytes_ = 0;
  uint64_t data_bytes_ = 0;
  // The id of the outstanding status request, or 0.
  int64_t pending_request_id_ = 0;
  Time last_poll_at_;
  Time next_poll_at_;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_DATA_LIMIT_POLLER_H_
