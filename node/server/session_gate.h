// Checks the session of each arriving request (docs/internals/sessions.md). After a restore from a
// backup, it rewrites tokens of the earlier clusters, so that no other component sees them. It also
// checks `seen_index` and the token of a backup request, which the request handlers do not.
#ifndef TIDEMARK_NODE_SERVER_SESSION_GATE_H_
#define TIDEMARK_NODE_SERVER_SESSION_GATE_H_

#include <cstddef>
#include <deque>
#include <variant>
#include <vector>

#include "common/base/time.h"
#include "node/kv/term_history.h"
#include "node/server/node_view.h"
#include "node/server/ports.h"
#include "node/server/reads/freshness.h"
#include "protocol/requests.h"

namespace tidemark::server {

class SessionGate {
 public:
  SessionGate(const NodeView* node, ReplyPort* reply_port, Freshness* freshness)
      : node_(*node), reply_port_(*reply_port), freshness_(*freshness) {}

  // Returns true if the request is to be served; its tokens may have been rewritten. Otherwise the
  // request was refused, or waits here until the node can check its session.
  bool Admit(protocol::ClientRequest* request) {
    const bool needs_no_validation =
        !request->seen_index && !std::holds_alternative<protocol::BackupRequest>(request->body) &&
        node_.applied_index() && node_.state().history().parents().empty() &&
        polls_without_position_ == 0;
    return needs_no_validation || AdmitSlowPath(request);
  }
  // Returns whether the waiting requests must be checked again.
  bool NeedsRecheck() const { return !waiting_requests_.empty() && HasChangedSinceCheck(); }
  // Checks the waiting requests again, and returns those that are admitted.
  std::vector<protocol::ClientRequest> TakeAdmitted();

  // Fails the waiting requests that expire at or before `until`.
  void FailExpired(Time until);
  // Refuses all waiting requests, because this node's state can no longer be trusted.
  void FailAll();

  Time deadline() const;
  size_t size() const { return waiting_requests_.size(); }
  size_t bytes() const { return waiting_bytes_; }

 private:
  struct WaitingRequest {
    protocol::ClientRequest request;
    StepTime arrived_at;
    Time expires_at;
  };
  enum class Admission { kAdmitted, kRefused, kMustWait };

  bool AdmitSlowPath(protocol::ClientRequest* request);
  Admission ValidateSession(protocol::ClientRequest* request, StepTime arrived_at);
  // Decides on a request whose session needs an index that this node has not applied.
  Admission ValidateUnappliedIndex(protocol::ClientRequest* request, Index min_index,
                                   StepTime arrived_at);
  bool HasChangedSinceCheck() const;
  void Enqueue(WaitingRequest&& waiting_request);
  WaitingRequest Dequeue();
  Admission Refuse(protocol::ClientRequest* request, protocol::Error error);

  const NodeView& node_;
  ReplyPort& reply_port_;
  Freshness& freshness_;
  std::deque<WaitingRequest> waiting_requests_;
  size_t waiting_bytes_ = 0;
  size_t polls_without_position_ = 0;  // the number of waiting long polls that have no `since`
  // The node's cluster id and applied index when the first waiting request was last checked.
  ClusterId checked_cluster_;
  Index checked_applied_index_;
  Time retry_at_ = Time::Never();  // when to ask the leader again for its commit index
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_SESSION_GATE_H_
