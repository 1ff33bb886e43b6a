// Every request passes here on arrival, so that no kind of request ignores a part of its session
// (docs/internals/sessions.md). The gate rewrites the tokens of a restored cluster's parents, so no
// other part, no other node and no log sees one. It also judges what the request's own table would
// not: the index that a session has seen beyond its token, and the token of a request for a backup.
#ifndef TIDEMARK_NODE_SERVER_SESSION_GATE_H_
#define TIDEMARK_NODE_SERVER_SESSION_GATE_H_

#include <cstddef>
#include <deque>
#include <variant>
#include <vector>

#include "common/base/time.h"
#include "node/kv/history.h"
#include "node/server/node_view.h"
#include "node/server/ports.h"
#include "node/server/reads/freshness.h"
#include "protocol/requests.h"

namespace tidemark::server {

class SessionGate {
 public:
  SessionGate(const NodeView* node, ReplyPort* clients, Freshness* freshness)
      : node_(*node), clients_(*clients), freshness_(*freshness) {}

  // Returns true if the request is to be served, with the tokens that it has then. Otherwise it has
  // been refused, or waits here until the node can judge its session.
  bool Admit(protocol::ClientRequest* request) {
    const bool has_nothing_to_judge =
        !request->seen_index && !std::holds_alternative<protocol::BackupRequest>(request->body) &&
        node_.applied() && node_.state().history().parents().empty() && polls_ == 0;
    return has_nothing_to_judge || AdmitSlowly(request);
  }
  // Whether the waiting requests must be judged again.
  bool HasNews() const { return !waiting_.empty() && HasChanged(); }
  // Does so, and returns those that are admitted.
  std::vector<protocol::ClientRequest> TakeAdmitted();

  // Answers the requests whose time ends up to `until`.
  void Expire(Time until);
  // Refuses all of them, because this node's state can no longer be trusted.
  void Suspend();

  Time deadline() const;
  size_t size() const { return waiting_.size(); }
  size_t bytes() const { return bytes_; }

 private:
  struct Waiting {
    protocol::ClientRequest request;
    Moment arrived;
    Time expires;
  };
  enum class Decision { kAdmitted, kRefused, kWaits };

  bool AdmitSlowly(protocol::ClientRequest* request);
  Decision Judge(protocol::ClientRequest* request, Moment arrived);
  // Judges a session that needs an index which this node has not applied.
  Decision JudgeAhead(protocol::ClientRequest* request, Index need, Moment arrived);
  bool HasChanged() const;
  void Wait(Waiting&& waiting);
  Waiting TakeFirst();
  Decision Refuse(protocol::ClientRequest* request, protocol::Error error);

  const NodeView& node_;
  ReplyPort& clients_;
  Freshness& freshness_;
  std::deque<Waiting> waiting_;
  size_t bytes_ = 0;
  size_t polls_ = 0;  // those among them that have no position yet
  // The node's, when the first of them was last judged.
  ClusterId cluster_;
  Index applied_;
  Time retry_at_ = Time::Never();  // of the question to the leader
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_SESSION_GATE_H_
