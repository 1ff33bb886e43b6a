// Membership change requests whose log entry is applied, and whose clients wait until Raft's
// configuration reflects the change.
#ifndef TIDEMARK_NODE_SERVER_MEMBERS_WAITING_CHANGES_H_
#define TIDEMARK_NODE_SERVER_MEMBERS_WAITING_CHANGES_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/base/time.h"
#include "node/server/node_view.h"
#include "node/server/outstanding.h"
#include "node/server/ports.h"
#include "protocol/requests.h"
#include "protocol/session.h"

namespace tidemark::server {

class WaitingChanges {
 public:
  WaitingChanges(const NodeView* node, ReplyPort* clients);

  // Replies to `from` with `ok` and `session` once each of `nodes` has its desired role, or has
  // left the cluster if that is desired. After the request timeout, the reply says instead that the
  // members are still changing. `number` must be a new request number.
  void Add(uint64_t number, protocol::ClientRef from, std::vector<NodeId> nodes,
           protocol::ChangeMemberOk ok, std::optional<protocol::Session> session);
  // Answers the changes that are complete. Call it after entries were applied.
  void Advanced();
  // Answers the requests that expire at or before `until`.
  void Expire(Time until);
  // Answers all requests, because this node's state can no longer be trusted, or the node was
  // removed.
  void Suspend();

  Time deadline() const { return pending_.deadline(); }
  size_t size() const { return pending_.size(); }
  // Returns the approximate memory of the waiting requests.
  size_t bytes() const { return pending_.size() * sizeof(Pending); }

 private:
  struct Pending : OutstandingRequest {
    protocol::ClientRef from;
    std::vector<NodeId> nodes;
    protocol::ChangeMemberOk ok;
    std::optional<protocol::Session> session;
  };

  enum class Outcome { kCarriedOut, kNotKnown };

  bool IsCarriedOut(const Pending& change) const;
  void Finish(Pending* change, Outcome outcome);

  const NodeView& node_;
  ReplyPort& clients_;
  Outstanding<Pending> pending_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_MEMBERS_WAITING_CHANGES_H_
