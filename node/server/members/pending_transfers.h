// Pending client requests to transfer the leadership (dissertation §3.10). Each is answered when
// the requested node leads.
#ifndef TIDEMARK_NODE_SERVER_MEMBERS_PENDING_TRANSFERS_H_
#define TIDEMARK_NODE_SERVER_MEMBERS_PENDING_TRANSFERS_H_

#include <cstddef>
#include <cstdint>

#include "common/base/time.h"
#include "node/server/node_view.h"
#include "node/server/pending_request_table.h"
#include "node/server/ports.h"
#include "protocol/requests.h"

namespace tidemark::server {

class PendingTransfers {
 public:
  PendingTransfers(const NodeView* node, ReplyPort* clients, PeerPort* peers, LogPort* log);

  // Hands the leadership over to `to`, or, if that is empty, to any other voter.
  void Add(protocol::ClientRef from, NodeId to);
  // The leader has refused request `number`, because the target cannot take over the leadership.
  void Refused(uint64_t number);
  void LeaderChanged();
  void PassDeadlines();
  // Fails the requests that expire at or before `until`.
  void Expire(Time until);
  // Refuses all pending requests, because this node's state can no longer be trusted.
  void Suspend();

  Time deadline() const { return pending_.deadline(); }
  size_t size() const { return pending_.size(); }
  size_t bytes() const { return pending_.size() * sizeof(Pending); }

 private:
  struct Pending : OutstandingRequest {
    protocol::ClientRef from;
    NodeId to;
    NodeId before;       // the first leader that was asked
    uint32_t tries = 0;  // how often a leader was asked
  };

  // Asks the leader for the transfer, or replies to the client if the transfer is complete.
  void Ask(Pending* transfer);
  void Finish(Pending* transfer, protocol::ReplyBody body);

  const NodeView& node_;
  ReplyPort& clients_;
  PeerPort& peers_;
  LogPort& log_;
  Outstanding<Pending> pending_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_MEMBERS_PENDING_TRANSFERS_H_
