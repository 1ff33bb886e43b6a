// Asks the leader for the entries that reads wait for at this follower, instead of waiting for the
// next heartbeat. One request serves all reads, and there is at most one per round trip.
#ifndef TIDEMARK_NODE_SERVER_READS_CATCH_UP_REQUESTS_H_
#define TIDEMARK_NODE_SERVER_READS_CATCH_UP_REQUESTS_H_

#include <cstdint>
#include <optional>

#include "common/base/time.h"
#include "node/raft/types.h"
#include "node/server/node_view.h"
#include "node/server/pending_request_table.h"
#include "node/server/ports.h"

namespace tidemark::server {

class CatchUpRequests {
 public:
  CatchUpRequests(const NodeView* node, PeerPort* peers);

  // If `request_catch_up` is set, asks the leader for the entries up to index `need`, as soon as
  // the rate limit allows.
  void Want(Index need, std::optional<Duration> round_trip);
  // Handles the leader's reply to request `number`. Returns when the request was sent, or nullopt
  // if it is unknown or was dropped as lost.
  std::optional<Time> Answered(uint64_t number);
  // Forgets the requests to the former leader.
  void LeaderChanged();
  void PassDeadlines();

  Time deadline() const { return wanted_ ? may_ask_at_ : Time::Never(); }

 private:
  struct Asked : OutstandingRequest {
    Time at;
  };

  void Ask();

  const NodeView& node_;
  PeerPort& peers_;

  Outstanding<Asked> in_flight_;  // unanswered requests that are not yet presumed lost
  bool wanted_ = false;
  Index need_;
  // The time between two requests: the round trip time, or the retry interval if that is unknown.
  Duration interval_;
  Time may_ask_at_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_CATCH_UP_REQUESTS_H_
