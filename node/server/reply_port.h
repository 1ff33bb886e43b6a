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
  ReplyPort(AnswerBudget* budget, RequestClass kind, std::vector<protocol::Reply>* out)
      : budget_(budget), kind_(budget->Effective(kind)), out_(out) {}

  ReplyPort For(RequestClass kind) const { return {budget_, kind, out_}; }
  RequestClass kind() const { return kind_; }

  // Sends a reply. `session` is the token that records what the client has seen; it is left out if
  // the request did not use a session. A refusal must have no token, unless the stored data caused
  // it.
  void Reply(protocol::ClientRef&& to, protocol::ReplyBody&& body,
             const std::optional<protocol::Session>& session = {},
             const std::optional<protocol::Explanation>& explanation = {});
  // Works like Reply, but constructs the body in place from `make()`, which avoids a move.
  template <typename Make>
  void ReplyWith(protocol::ClientRef&& to, const Make& make,
                 const std::optional<protocol::Session>& session,
                 const std::optional<protocol::Explanation>& explanation = {}) {
    const bool in_session = to.in_session;
    const protocol::Reply& reply = out_->emplace_back(InPlace([&] {
      return protocol::Reply{std::move(to), make(), in_session ? session : std::nullopt,
                             explanation};
    }));
    Spend(AnswerBytes(reply.body));
  }
  // Whether the request class is out of budget or throttled, so that replies with a value must
  // wait.
  bool output_full() const { return budget_->spent(kind_); }
  // The earliest time of a step that may have budget again.
  Time next_step() const { return budget_->NextStep(kind_); }
  // Charges the budget for work that the size of a reply does not reflect.
  void Spend(size_t bytes) { budget_->Spend(kind_, bytes); }

 private:
  AnswerBudget* const budget_;
  const RequestClass kind_;
  std::vector<protocol::Reply>* const out_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_REPLY_PORT_H_
