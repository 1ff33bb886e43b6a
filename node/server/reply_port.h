// Sends replies to the clients of a node or a read replica, and charges their size to the per-step
// budget of one RequestClass.
#ifndef TIDEMARK_NODE_SERVER_REPLY_PORT_H_
#define TIDEMARK_NODE_SERVER_REPLY_PORT_H_

#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/in_place.h"
#include "node/server/reply_budget.h"
#include "node/server/sizes.h"
#include "protocol/requests.h"

namespace tidemark::server {

class ReplyPort {
 public:
  ReplyPort(ReplyBudget* budget, RequestClass request_class, std::vector<protocol::Reply>* replies)
      : budget_(budget), request_class_(budget->EffectiveClass(request_class)), replies_(replies) {}

  ReplyPort ForClass(RequestClass kind) const { return {budget_, kind, replies_}; }
  RequestClass request_class() const { return request_class_; }

  // Sends a reply. `session` is the token that records what the client has seen; it is left out if
  // the request did not use a session. A refusal must have no token, unless the stored data caused
  // it.
  void Reply(protocol::ClientRef&& to, protocol::ReplyBody&& body,
             const std::optional<protocol::Session>& session = {},
             const std::optional<protocol::Explanation>& explanation = {});
  // Works like Reply, but constructs the body in place from `make_body()`, which avoids a move.
  template <typename MakeBody>
  void EmplaceReply(protocol::ClientRef&& to, const MakeBody& make_body,
                    const std::optional<protocol::Session>& session,
                    const std::optional<protocol::Explanation>& explanation = {}) {
    const bool in_session = to.has_session;
    const protocol::Reply& reply = replies_->emplace_back(InPlace([&] {
      return protocol::Reply{std::move(to), make_body(), in_session ? session : std::nullopt,
                             explanation};
    }));
    SpendBudget(ReplyBytes(reply.body));
  }
  // Whether the request class is out of budget or throttled, so that replies with a value must
  // wait.
  bool is_budget_exhausted() const { return budget_->IsExhausted(request_class_); }
  // The earliest time of a step that may have budget again.
  Time next_reply_time() const { return budget_->NextReplyTime(request_class_); }
  // Charges the budget for work that the size of a reply does not reflect.
  void SpendBudget(size_t bytes) { budget_->Spend(request_class_, bytes); }

 private:
  ReplyBudget* const budget_;
  const RequestClass request_class_;
  std::vector<protocol::Reply>* const replies_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_REPLY_PORT_H_
