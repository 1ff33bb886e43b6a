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
  CatchUpRequests(const NodeView* node, PeerPort* peer_port);

  // If `request_catch_up` is set, asks the leader for the entries up to `min_index`, as soon as the
  // rate limit allows.
  void RequestEntries(Index min_index, std::optional<Duration> round_trip);
  // Handles the leader's reply to request `request_number`. Returns when the request was sent, or
  // nullopt if it is unknown or was dropped as lost.
  std::optional<Time> OnReply(uint64_t request_number);
  // Forgets the requests to the former leader.
  void OnLeaderChanged();
  void ProcessTimeouts();

  Time deadline() const { return is_request_due_ ? next_request_at_ : Time::Never(); }

 private:
  struct SentRequest : TrackedRequest {
    Time sent_at;
  };

  void SendRequest();

  const NodeView& node_;
  PeerPort& peer_port_;

  // The unanswered requests that are not yet presumed lost.
  PendingRequestTable<SentRequest> sent_requests_;
  bool is_request_due_ = false;
  Index requested_index_;
  // The time between two requests: the round trip time, or the retry interval if that is unknown.
  Duration request_interval_;
  Time next_request_at_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_CATCH_UP_REQUESTS_H_
