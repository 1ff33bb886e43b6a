// What a restored cluster does with the session tokens of its parents (docs/backup.md). It rewrites
// them when a request arrives, so no other part, no other node and no log sees one.
#ifndef TIDEMARK_NODE_SERVER_BACKUP_PARENT_TOKENS_H_
#define TIDEMARK_NODE_SERVER_BACKUP_PARENT_TOKENS_H_

#include <cstddef>
#include <deque>
#include <vector>

#include "common/base/time.h"
#include "node/kv/history.h"
#include "node/server/node_view.h"
#include "node/server/ports.h"
#include "protocol/requests.h"

namespace tidemark::server {

class ParentTokens {
 public:
  ParentTokens(const NodeView* node, ReplyPort* clients) : node_(*node), clients_(*clients) {}

  // Returns true if the request is to be served, with the tokens that it has then. Otherwise it has
  // been refused, or waits here until the node knows its cluster's parents.
  bool Admit(ClientRequest* request) {
    const bool has_no_parents = node_.applied() && node_.state().history().parents().empty();
    return has_no_parents || AdmitSlowly(request);
  }
  // Whether the waiting requests may be admitted by now.
  bool HasReady() const {
    return !waiting_.empty() && (node_.applied() || node_.cluster() != cluster_);
  }
  // Returns all of them. Each must be given to Admit again.
  std::vector<ClientRequest> TakeAll();

  // Answers the requests whose time ends up to `until`.
  void Expire(Time until);
  // Refuses all of them, because this node's state can no longer be trusted.
  void Suspend();

  Time deadline() const { return waiting_.empty() ? Time::Never() : waiting_.front().expires; }
  size_t size() const { return waiting_.size(); }
  size_t bytes() const { return bytes_; }

 private:
  struct Waiting {
    ClientRequest request;
    Time expires;
  };

  bool AdmitSlowly(ClientRequest* request);
  void Wait(ClientRequest* request);
  ClientRequest TakeFirst();
  void Refuse(ClientRequest* request, Error error);

  const NodeView& node_;
  ReplyPort& clients_;
  std::deque<Waiting> waiting_;
  size_t bytes_ = 0;
  raft::ClusterId cluster_;  // the node's, when the first of them began to wait
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_BACKUP_PARENT_TOKENS_H_
