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

class Credits {
 public:
  // Records the arrival of a page of changes. `round_trip` is the link's round-trip time when idle.
  void Received(Time now, size_t bytes, Duration round_trip);
  // Returns how many flow-control credits to send now, and counts them as sent. `urgent` means that
  // a client may be waiting for the next change.
  uint64_t TakeDue(Duration round_trip, bool urgent);
  protocol::FeedRequest Request(const std::string& prefix) const;

  uint64_t received() const { return received_; }
  // Returns the flow-control window: how many unacknowledged bytes the upstream may send, or 0 for
  // the default.
  uint64_t window() const;
  // Returns how long the upstream may batch changes before it sends a page.
  Duration delay() const;

 private:
  uint64_t sent_ = 1;  // credits sent; the subscribe request counts as one
  uint64_t received_ = 0;
  bool urgent_ = false;  // whether the last credit asked for changes without delay
  size_t unacknowledged_bytes_ = 0;
  // The bytes received in the current round-trip period and in the previous one.
  Time period_ends_;
  size_t bytes_now_ = 0;
  size_t bytes_before_ = 0;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_FEED_CREDITS_H_
