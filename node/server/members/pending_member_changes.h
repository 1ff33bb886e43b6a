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

// Returns the roles that `change` asks for. The role of a replacement is left unset, because it is
// known only once the change is applied.
std::vector<RequestedRole> RequestedRoles(const protocol::ChangeMember& change);

class PendingMemberChanges {
 public:
  PendingMemberChanges(const NodeView* node, ReplyPort* reply_port);

  // Replies to `from` with `reply` and `session` once the nodes have the requested `roles`.
  // The reply says instead that the members are still changing if a later change asks for other
  // roles, or after the request timeout. `request_number` must be a new request number.
  void Add(uint64_t request_number, protocol::ClientRef from, std::vector<RequestedRole> roles,
           protocol::ChangeMemberOk reply, std::optional<protocol::Session> session);
  // Answers the changes that are complete or superseded. Call it after entries were applied.
  void OnAppliedIndexAdvanced();
  // Answers the requests that expire at or before `until`.
  void ReplyToExpired(Time until);
  // Answers all requests, because this node's state can no longer be trusted, or the node was
  // removed.
  void ReplyToAll();

  Time deadline() const { return pending_changes_.deadline(); }
  size_t size() const { return pending_changes_.size(); }
  // Returns the approximate memory of the waiting requests.
  size_t bytes() const { return pending_changes_.size() * sizeof(PendingChange); }

 private:
  struct PendingChange : TrackedRequest {
    protocol::ClientRef from;
    std::vector<RequestedRole> requested_roles;
    protocol::ChangeMemberOk reply;
    std::optional<protocol::Session> session;
  };

  enum class ChangeOutcome { kComplete, kUnknown };

  void ReplyIfResolved(PendingChange* change);
  bool IsSuperseded(const PendingChange& change) const;
  bool IsComplete(const PendingChange& change) const;
  bool IsOwnRemoval(const PendingChange& change) const;
  void ReplyAndRemove(PendingChange* change, ChangeOutcome outcome);

  const NodeView& node_;
  ReplyPort& reply_port_;
  PendingRequestTable<PendingChange> pending_changes_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_MEMBERS_PENDING_MEMBER_CHANGES_H_
