// Changes of the members that are recorded, and whose clients wait until they are carried out.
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

  // Replies to `from` with `ok` and `session` when each of `nodes` has the role in the cluster that
  // operators want for it, or has left if they want that. If this takes longer than the timeout of
  // a request, the reply says that the members are still changing. `number` is a new one.
  void Add(uint64_t number, protocol::ClientRef from, std::vector<NodeId> nodes,
           protocol::ChangeMemberOk ok, std::optional<protocol::Session> session);
  // Entries were applied.
  void Advanced();
  // Answers those whose time ends up to `until`.
  void Expire(Time until);
  // Answers all, because this node's state can no longer be trusted, or because it was removed.
  void Suspend();

  Time deadline() const { return pending_.deadline(); }
  size_t size() const { return pending_.size(); }
  // The approximate memory that these take.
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
