// A client's request that a read replica has not answered yet.
#ifndef TIDEMARK_NODE_REPLICA_OPEN_REQUEST_H_
#define TIDEMARK_NODE_REPLICA_OPEN_REQUEST_H_

#include <cstdint>
#include <optional>

#include "node/server/reads/staleness.h"
#include "protocol/requests.h"

namespace tidemark::replica {

// Health checks, the judging of tokens and the checks of upstreams read the key "".
bool IsProbe(const protocol::RequestBody& request);

struct OpenRequest {
  protocol::ClientRequest request;
  Time expires;  // it gets an error then
  Time arrived;  // or was repeated; for a request for changes: when it last stopped waiting for one
  server::Moment to_confirm;  // if it is linearizable
  bool was_forwarded = false;
  bool copy_may_catch_up = false;  // with the read, while that is forwarded
  uint32_t repeats = 0;            // how often it has come back without an answer
  std::optional<protocol::Explanation> explanation;

  // Of a long poll without a position: that of the copy at its arrival, if the copy was fresh, or
  // its session if that was ahead. The poll begins there if it has got no other position by
  // `position_due`.
  std::optional<protocol::Session> position_at_arrival;
  Time position_due;
  // The client has seen the log up to here. A bare index is no position, so the poll may begin
  // earlier, and must then leave those changes out.
  protocol::LogIndex seen_to = 0;

  // Returns the request if it is a long poll for the changes from now on, and otherwise null.
  protocol::ChangesRequest* PollWithoutPosition();
  // Returns whether it has taken `position_at_arrival`.
  bool TakePositionIfOverdue(Time now);
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_OPEN_REQUEST_H_
