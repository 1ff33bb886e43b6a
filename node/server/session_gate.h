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
  SessionGate(const NodeView* node, ReplyPort* clients, Freshness* freshness)
      : node_(*node), clients_(*clients), freshness_(*freshness) {}

  // Returns true if the request is to be served; its tokens may have been rewritten. Otherwise the
  // request was refused, or waits here until the node can check its session.
  bool Admit(protocol::ClientRequest* request) {
    const bool has_nothing_to_judge =
        !request->seen_index && !std::holds_alternative<protocol::BackupRequest>(request->body) &&
        node_.applied() && node_.state().history().parents().empty() && polls_ == 0;
    return has_nothing_to_judge || AdmitSlowly(request);
  }
  // Returns whether the waiting requests must be checked again.
  bool HasNews() const { return !waiting_.empty() && HasChanged(); }
  // Checks the waiting requests again, and returns those that are admitted.
  std::vector<protocol::ClientRequest> TakeAdmitted();

  // Fails the waiting requests that expire at or before `until`.
  void Expire(Time until);
  // Refuses all waiting requests, because this node's state can no longer be trusted.
  void Suspend();

  Time deadline() const;
  size_t size() const { return waiting_.size(); }
  size_t bytes() const { return bytes_; }

 private:
  struct Waiting {
    protocol::ClientRequest request;
    StepTime arrived;
    Time expires;
  };
  enum class Decision { kAdmitted, kRefused, kWaits };

  bool AdmitSlowly(protocol::ClientRequest* request);
  Decision Judge(protocol::ClientRequest* request, StepTime arrived);
  // Decides on a request whose session needs an index that this node has not applied.
  Decision JudgeAhead(protocol::ClientRequest* request, Index need, StepTime arrived);
  bool HasChanged() const;
  void Wait(Waiting&& waiting);
  Waiting TakeFirst();
  Decision Refuse(protocol::ClientRequest* request, protocol::Error error);

  const NodeView& node_;
  ReplyPort& clients_;
  Freshness& freshness_;
  std::deque<Waiting> waiting_;
  size_t bytes_ = 0;
  size_t polls_ = 0;  // the number of waiting long polls that have no `since`
  // The node's cluster id and applied index when the first waiting request was last checked.
  ClusterId cluster_;
  Index applied_;
  Time retry_at_ = Time::Never();  // when to ask the leader again for its commit index
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_SESSION_GATE_H_
