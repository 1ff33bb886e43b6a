#include "node/server/peer_messages.h"

#include <memory>
#include <utility>

namespace tidemark::server {

PeerMessage::PeerMessage(raft::Header message_header, PeerBody&& message_body)
    : header(std::move(message_header)), body(std::move(message_body)) {}
PeerMessage::PeerMessage(raft::Message&& message)
    : header(std::move(message.header)), body(std::move(message.body)) {}
PeerMessage::PeerMessage() = default;
PeerMessage::PeerMessage(const PeerMessage&) = default;
PeerMessage::PeerMessage(PeerMessage&&) noexcept = default;
PeerMessage::~PeerMessage() = default;

// Assignment reconstructs the object in place, because the assignment operators of nested variants
// would take longer to compile than the rest of this file.
PeerMessage& PeerMessage::operator=(const PeerMessage& other) { return *this = PeerMessage(other); }
PeerMessage& PeerMessage::operator=(PeerMessage&& other) noexcept {
  if (this == &other) return *this;
  std::destroy_at(this);
  return *std::construct_at(this, std::move(other));
}

}  // namespace tidemark::server
