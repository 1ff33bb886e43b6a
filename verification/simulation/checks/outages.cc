#include "verification/simulation/checks/outages.h"

#include <algorithm>
#include <variant>

#include "common/base/concat.h"

namespace tidemark::simulation {
namespace {

bool RequestsReadIndex(const server::PeerMessage& message) {
  const auto* const peer_request = std::get_if<server::PeerRequest>(&message.body);
  return peer_request != nullptr &&
         std::holds_alternative<server::ReadIndexRequest>(peer_request->ask);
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

void OutageCheck::BeforeStep(const server::Server& node, absl::Span<const server::Input> inputs) {
  gets_read_index_ = std::ranges::any_of(inputs, [&](const server::Input& input) {
    const auto* const message = std::get_if<server::PeerMessage>(&input);
    const auto* const answer = message ? std::get_if<server::PeerReply>(&message->body) : nullptr;
    return answer != nullptr && std::holds_alternative<server::ReadIndexReply>(answer->result) &&
           answer->boot_id == node.raft().identity().boot_id.value() &&
           message->header.from.id == node.raft().leader() &&
           message->header.to == node.raft().self() &&
           message->header.cluster == node.raft().cluster();
  });
}

std::optional<check::Violation> OutageCheck::AfterStep(const server::Server& node,
                                                       const server::Output& out, Time now,
                                                       Duration election_timeout) {
  const bool tries = node.raft().leads() || node.raft().leader().empty() ||
                     std::ranges::any_of(out.send_now, RequestsReadIndex);
  has_tried_ = has_tried_ || tries;
  // A read index of this step does not count yet, because the read may have come first.
  if (had_read_index_ && std::ranges::any_of(out.replies, IsStaleAnswer)) {
    const Duration silence = now - *had_read_index_;
    if (silence < election_timeout * 2 || !has_tried_) {
      return check::Violation{
          "true outages",
          Concat(node.node_id(), " serves a stale answer ", silence.ToMillis(),
                 " ms after it got a read index", has_tried_ ? "" : ", and has not asked again")};
    }
  }
  if (gets_read_index_ && node.sound()) {
    had_read_index_ = now;
    has_tried_ = tries;
  }
  return std::nullopt;
}

}  // namespace tidemark::simulation
