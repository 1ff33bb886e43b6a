#include "verification/simulation/checks/outages.h"

#include <algorithm>
#include <variant>

#include "common/base/concat.h"

namespace tidemark::simulation {
namespace {

bool RequestsReadIndex(const server::PeerMessage& message) {
  const auto* const peer_request = std::get_if<server::PeerRequest>(&message.body);
  return peer_request != nullptr &&
         std::holds_alternative<server::ReadIndexRequest>(peer_request->body);
}

bool IsStaleAnswer(const protocol::Reply& reply) {
  return std::visit(
      [](const auto& body) {
        if constexpr (requires { body.bounds.stale; }) return body.bounds.stale.has_value();
        return false;
      },
      reply.body);
}

}  // namespace

void OutageCheck::BeforeStep(const server::Server& node, std::span<const server::Input> inputs) {
  step_has_read_index_ = std::ranges::any_of(inputs, [&](const server::Input& input) {
    const auto* const message = std::get_if<server::PeerMessage>(&input);
    const auto* const peer_reply =
        message ? std::get_if<server::PeerReply>(&message->body) : nullptr;
    return peer_reply != nullptr &&
           std::holds_alternative<server::ReadIndexReply>(peer_reply->result) &&
           peer_reply->boot_id == node.raft().identity().boot_id.value() &&
           message->header.from.id == node.raft().leader() &&
           message->header.to == node.raft().self() &&
           message->header.cluster == node.raft().cluster();
  });
}

std::optional<check::Violation> OutageCheck::AfterStep(const server::Server& node,
                                                       const server::Output& out, Time now,
                                                       Duration election_timeout) {
  const bool counts_as_request = node.raft().is_leader() || node.raft().leader().empty() ||
                                 std::ranges::any_of(out.immediate_messages, RequestsReadIndex);
  has_requested_again_ = has_requested_again_ || counts_as_request;
  // A read index of this step does not count yet, because the read may have come first.
  if (last_read_index_at_ && std::ranges::any_of(out.replies, IsStaleAnswer)) {
    const Duration unanswered_time = now - *last_read_index_at_;
    if (unanswered_time < election_timeout * 2 || !has_requested_again_) {
      return check::Violation{"true outages",
                              Concat(node.node_id(), " serves a stale answer ",
                                     unanswered_time.ToMillis(), " ms after it got a read index",
                                     has_requested_again_ ? "" : ", and has not asked again")};
    }
  }
  if (step_has_read_index_ && node.is_state_trusted()) {
    last_read_index_at_ = now;
    has_requested_again_ = counts_as_request;
  }
  return std::nullopt;
}

}  // namespace tidemark::simulation
