// A client's request that a read replica has not answered yet.
#ifndef TIDEMARK_NODE_REPLICA_OPEN_REQUEST_H_
#define TIDEMARK_NODE_REPLICA_OPEN_REQUEST_H_

#include <memory>
#include <optional>

#include "node/replica/io.h"
#include "node/server/link/link_share.h"
#include "node/server/reads/staleness.h"
#include "node/server/watches/poll.h"

namespace tidemark::replica {

struct Poll : server::Poll {
  using server::Poll::Poll;

  // Without `since`: the position of the copy on arrival, if that was fresh, or the session if that
  // was ahead. A long poll begins there if it has not learned the present by `position_due`.
  server::Token position_at_arrival;
  Time position_due = Time::Never();
  // Replaces `position_due` if the changes after that position may be gone.
  Time begins_by = Time::Never();
  // A bare index is no position, so the poll may begin before it. It leaves those changes out.
  protocol::LogIndex seen_to = 0;
  // Nothing that it selects has changed up to here. The request keeps its own `since`, because the
  // client must not get a verdict on a position that it has never seen.
  server::Token quiet_to;
  std::optional<protocol::Error> compacted;  // the upstream's answer to that `since`
  bool is_quiet = false;                     // the upstream has answered that it has no changes yet
};

struct OpenRequest {
  protocol::ClientRequest request;
  Time expires;  // it gets an error then
  Time arrived;  // or was repeated; for a poll: when it last stopped waiting for a change
  server::Moment to_confirm;  // if it is linearizable
  int64_t number = 0;         // in the table where it waits
  uint64_t later_write = 0;   // its number among the LaterWrites, if it is one
  bool was_forwarded = false;
  // Whether the local copy may catch up in time to serve this forwarded read after all.
  bool copy_may_catch_up = false;
  uint32_t repeats = 0;  // how often the request has been retried
  // The read's estimated use of the link. Set once LinkShare has allowed forwarding the read.
  std::optional<server::LinkShare::Cost> cost;
  std::optional<protocol::Explanation> explanation;
  std::unique_ptr<Poll> poll;  // if it asks for changes

  protocol::ChangesRequest& changes() { return std::get<protocol::ChangesRequest>(request.body); }
  bool LacksPosition() const {
    return poll && poll->start && !std::get<protocol::ChangesRequest>(request.body).watch.since;
  }
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_OPEN_REQUEST_H_
