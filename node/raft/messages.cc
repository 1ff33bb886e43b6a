#include "node/raft/messages.h"

#include <utility>
#include <variant>

namespace tidemark::raft {

Message::Message(Header message_header, Body&& message_body)
    : header(std::move(message_header)), body(std::move(message_body)) {}
Message::Message(const Member& from, const Member& to, ClusterId cluster, Body&& message_body)
    : header{from, to, cluster}, body(std::move(message_body)) {}
Message::Message(const Message&) = default;
Message::Message(Message&&) noexcept = default;
Message& Message::operator=(const Message&) = default;
Message& Message::operator=(Message&&) noexcept = default;
Message::~Message() = default;

bool IsUrgent(const Body& body) {
  return std::holds_alternative<Ping>(body) || std::holds_alternative<Pong>(body) ||
         std::holds_alternative<RequestVote>(body) || std::holds_alternative<Vote>(body);
}

}  // namespace tidemark::raft
