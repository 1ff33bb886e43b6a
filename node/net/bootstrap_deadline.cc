#include "node/net/bootstrap_deadline.h"

#include <variant>

namespace tidemark::net {

bool BootstrapDeadline::Blocks(const server::PeerMessage& message) const {
  if (!passed_) return false;
  const auto* const body = std::get_if<raft::Body>(&message.body);
  if (body == nullptr) return false;
  if (const auto* const vote = std::get_if<raft::Vote>(body)) {
    return vote->ballot == raft::Ballot::kBootstrap && vote->granted;
  }
  return std::holds_alternative<raft::RequestBootstrap>(*body) ||
         std::holds_alternative<raft::BootstrapWanted>(*body);
}

void BootstrapDeadline::RemoveBlocked(std::vector<server::Input>* inputs) const {
  std::erase_if(*inputs, [this](const server::Input& input) {
    const auto* const message = std::get_if<server::PeerMessage>(&input);
    return message != nullptr && Blocks(*message);
  });
}

}  // namespace tidemark::net
