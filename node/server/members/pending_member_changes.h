// Membership change requests whose log entry is applied, and whose clients wait until Raft's
// configuration reflects the change.
#ifndef TIDEMARK_NODE_SERVER_MEMBERS_PENDING_MEMBER_CHANGES_H_
#define TIDEMARK_NODE_SERVER_MEMBERS_PENDING_MEMBER_CHANGES_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/base/time.h"
#include "node/server/node_view.h"
#include "node/server/pending_request_table.h"
#include "node/server/ports.h"
#include "protocol/membership.h"
#include "protocol/requests.h"
#include "protocol/session.h"

namespace tidemark::server {

struct RequestedRole {
  NodeId node;
  std::optional<MemberRole> role;  // nullopt if the node is to leave
};

// Returns the roles that `change` asks for. The role of a replacement is left open, because it is
// known only once the change is applied.
std::vector<RequestedRole> RequestedRoles(const protocol::ChangeMember& change);

class WaitingChanges {
 public:
  WaitingChanges(const NodeView* node, ReplyPort* clients);

  // Replies to `from` with `ok` and `session` once the nodes have the requested `roles`.
  // The reply says instead that the members are still changing if a later change asks for other
  // roles, or after the request timeout. `number` must be a new request number.
  void Add(uint64_t number, protocol::ClientRef from, std::vector<RequestedRole> roles,
           protocol::ChangeMemberOk ok, std::optional<protocol::Session> session);
  // Answers the changes that are complete or overruled. Call it after entries were applied.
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
    std::vector<RequestedRole> roles;
    protocol::ChangeMemberOk ok;
    std::optional<protocol::Session> session;
  };

  enum class Outcome { kCarriedOut, kNotKnown };

  void Check(Pending* change);
  bool IsOverruled(const Pending& change) const;
  bool IsCarriedOut(const Pending& change) const;
  bool IsOwnRemoval(const Pending& change) const;
  void Finish(Pending* change, Outcome outcome);

  const NodeView& node_;
  ReplyPort& clients_;
  Outstanding<Pending> pending_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_MEMBERS_PENDING_MEMBER_CHANGES_H_
