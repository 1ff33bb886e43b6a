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
  // cluster's latest log index is still unknown at `position_due`. It is the replica's last entry
  // when the poll arrived, or the client's session token if that is newer. Unset if the replica's
  // data was stale, due for a reload, or in conflict with that token.
  server::Token position_at_arrival;
  Time position_due = Time::Never();
  // The latest time at which a long poll may still lack a start point. It then starts at
  // `position_at_arrival`, even if the changes since then may have been compacted.
  Time begins_by = Time::Never();
  // The log index that the client has already seen. The poll may start earlier, but omits the
  // changes up to here.
  protocol::LogIndex seen_to = 0;
  // The log entry up to which no watched key has changed. It is not stored in the request's
  // `since`, because the client could then get an error about a token that it never sent.
  server::Token quiet_to;
  std::optional<protocol::Error> compacted;  // the upstream's `compacted` error, if any
  bool is_quiet = false;                     // the upstream has reported no changes so far
};

struct PendingRequest {
  protocol::ClientRequest request;
  Time expires;
  Time arrived;                 // arrival time; reset on a retry, and when a long poll wakes up
  server::StepTime to_confirm;  // a linearizable read must see all writes before this moment
  int64_t number = 0;           // the request's key in the table where it waits
  // If this is a write that arrived while a long poll had no start point yet, its id in
  // LaterWrites. Otherwise 0.
  uint64_t later_write = 0;
  bool was_forwarded = false;
  // Whether the local copy may catch up in time to serve this forwarded read after all.
  bool copy_may_catch_up = false;
  uint32_t repeats = 0;
  // The read's estimated use of the link to the upstream. Set once LinkShare, the bandwidth
  // limiter, has allowed forwarding the read.
  std::optional<server::LinkShare::Cost> cost;
  std::optional<protocol::Explanation> explanation;
  std::unique_ptr<Poll> poll;  // set only for a request for changes

  protocol::ChangesRequest& changes() { return std::get<protocol::ChangesRequest>(request.body); }
  bool LacksPosition() const {
    return poll && poll->start && !std::get<protocol::ChangesRequest>(request.body).watch.since;
  }
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_PENDING_REQUEST_H_
