// A client's request that a read replica has not answered yet.
#ifndef TIDEMARK_NODE_REPLICA_PENDING_REQUEST_H_
#define TIDEMARK_NODE_REPLICA_PENDING_REQUEST_H_

#include <memory>
#include <optional>

#include "node/replica/io.h"
#include "node/server/link/link_throttle.h"
#include "node/server/reads/staleness.h"
#include "node/server/watches/poll.h"

namespace tidemark::replica {

struct Poll : server::Poll {
  using server::Poll::Poll;

  // A fallback start point for a long poll that names none (no `since`). It is used if the
  // cluster's latest log index is still unknown at `fallback_start_at`. It is the replica's last
  // entry when the poll arrived, or the client's session token if that is newer. Unset if the
  // replica's data was stale, or in conflict with that token.
  server::Token position_at_arrival;
  Time fallback_start_at = Time::Never();
  // The latest time at which a long poll may still lack a start point. It then starts at
  // `position_at_arrival`, even if the changes since then may have been compacted.
  Time start_deadline = Time::Never();
  // The log index that the client has already seen. The poll may start earlier, but omits the
  // changes up to here.
  protocol::LogIndex seen_index = 0;
  // The log entry up to which no watched key has changed. It is not stored in the request's
  // `since`, because the client could then get an error about a token that it never sent.
  server::Token unchanged_up_to;
  std::optional<protocol::Error> compacted_error;  // the upstream's `compacted` error, if any
  bool has_no_changes_yet = false;                 // the upstream has reported no changes so far
};

struct PendingRequest {
  protocol::ClientRequest request;
  Time expires_at;
  Time arrived_at;                 // arrival time; reset on a retry, and when a long poll wakes up
  server::StepTime confirm_as_of;  // a linearizable read must see all writes before this moment
  int64_t number = 0;              // the request's key in the table where it waits
  // If this is a write that arrived while a long poll had no start point yet, its id in
  // WritesAfterPolls. Otherwise 0.
  uint64_t later_write_id = 0;
  bool was_forwarded = false;
  // Whether the local copy may catch up in time to serve this forwarded read after all.
  bool copy_may_catch_up = false;
  uint32_t retry_count = 0;
  // The read's estimated use of the link to the upstream. Set once the link throttle has allowed
  // forwarding the read.
  std::optional<server::LinkThrottle::ReadCost> link_cost;
  std::optional<protocol::Explanation> explanation;
  std::unique_ptr<Poll> poll;  // set only for a request for changes

  protocol::ChangesRequest& changes_request() {
    return std::get<protocol::ChangesRequest>(request.body);
  }
  bool LacksStartPosition() const {
    return poll && poll->start_tracker &&
           !std::get<protocol::ChangesRequest>(request.body).watch.since;
  }
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_PENDING_REQUEST_H_
