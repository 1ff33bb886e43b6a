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
  PendingTransfers(const NodeView* node, ReplyPort* reply_port, PeerPort* peer_port,
                   LogPort* log_port);

  // Hands the leadership over to `to`, or, if that is empty, to any other voter.
  void Add(protocol::ClientRef from, NodeId to);
  // The leader has refused request `request_number`, because the target cannot take over the
  // leadership.
  void OnTransferRefused(uint64_t request_number);
  void OnLeaderChanged();
  void ProcessTimeouts();
  // Fails the requests that expire at or before `until`.
  void FailExpired(Time until);
  // Refuses all pending requests, because this node's state can no longer be trusted.
  void FailAll();

  Time deadline() const { return pending_transfers_.deadline(); }
  size_t size() const { return pending_transfers_.size(); }
  size_t bytes() const { return pending_transfers_.size() * sizeof(PendingTransfer); }

 private:
  struct PendingTransfer : TrackedRequest {
    protocol::ClientRef from;
    NodeId target;
    NodeId original_leader;      // the first leader that was asked
    uint32_t attempt_count = 0;  // how often a leader was asked
  };

  // Asks the leader for the transfer, or replies to the client if the transfer is complete.
  void RequestTransfer(PendingTransfer* transfer);
  void ReplyAndRemove(PendingTransfer* transfer, protocol::ReplyBody body);

  const NodeView& node_;
  ReplyPort& reply_port_;
  PeerPort& peer_port_;
  LogPort& log_port_;
  PendingRequestTable<PendingTransfer> pending_transfers_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_MEMBERS_PENDING_TRANSFERS_H_
