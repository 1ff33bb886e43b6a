// The replica's side of flow control for its stream of changes. Each credit allows the upstream to
// send one page.
#ifndef TIDEMARK_NODE_REPLICA_FEED_CREDITS_H_
#define TIDEMARK_NODE_REPLICA_FEED_CREDITS_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "common/base/time.h"
#include "protocol/feed.h"

namespace tidemark::replica {

class FeedCredits {
 public:
  // Records the arrival of a page of changes. `round_trip` is the link's round-trip time when idle.
  void OnPageReceived(Time now, size_t bytes, Duration round_trip);
  // Returns how many flow-control credits to send now, and counts them as sent. `is_urgent` means
  // that a client may be waiting for the next change.
  uint64_t TakeDueCredits(Duration round_trip, bool is_urgent);
  protocol::FeedRequest MakeCreditRequest(const std::string& prefix) const;

  uint64_t pages_received() const { return pages_received_; }
  // Returns the flow-control window: how many unacknowledged bytes the upstream may send, or 0 for
  // the default.
  uint64_t window_bytes() const;
  // Returns how long the upstream may batch changes before it sends a page.
  Duration batching_delay() const;

 private:
  uint64_t credits_sent_ = 1;  // credits sent; the subscribe request counts as one
  uint64_t pages_received_ = 0;
  bool is_urgent_ = false;  // whether the last credit asked for changes without delay
  size_t unacknowledged_bytes_ = 0;
  // The bytes received in the current round-trip period and in the previous one.
  Time period_ends_at_;
  size_t current_period_bytes_ = 0;
  size_t previous_period_bytes_ = 0;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_FEED_CREDITS_H_
