// The flow control of one feed, at its subscriber.
#ifndef TIDEMARK_NODE_REPLICA_CREDITS_H_
#define TIDEMARK_NODE_REPLICA_CREDITS_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "common/base/time.h"
#include "protocol/feed.h"

namespace tidemark::replica {

class Credits {
 public:
  // A page has arrived. `round_trip` is that of the link while it is idle.
  void Received(Time now, size_t bytes, Duration round_trip);
  // Returns how many credits are to be sent now, and counts them as sent. `urgent`: somebody may be
  // waiting for the next change.
  uint64_t TakeDue(Duration round_trip, bool urgent);
  // One of those credits.
  protocol::FeedRequest Request(const std::string& prefix) const;

  uint64_t received() const { return received_; }
  // For FeedRequest::window.
  uint64_t window() const;
  // For FeedRequest::max_age: how long the upstream may collect changes for a page.
  Duration delay() const;

 private:
  uint64_t sent_ = 1;  // the subscription is the first credit
  uint64_t received_ = 0;
  bool urgent_ = false;  // as the last credit has said
  size_t unacknowledged_bytes_ = 0;
  // What has arrived in this round trip and in the one before.
  Time period_ends_;
  size_t bytes_now_ = 0;
  size_t bytes_before_ = 0;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_CREDITS_H_
