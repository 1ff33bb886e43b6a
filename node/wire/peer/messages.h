// A list of all kinds of messages between nodes, for code that handles any of them.
#ifndef TIDEMARK_NODE_WIRE_PEER_MESSAGES_H_
#define TIDEMARK_NODE_WIRE_PEER_MESSAGES_H_

#include <cstdint>
#include <span>
#include <string_view>
#include <variant>

#include "common/base/described.h"
#include "common/base/overloaded.h"
#include "node/raft/messages.h"
#include "node/server/peer_messages.h"
#include "node/wire/peer/consensus_fields.h"
#include "node/wire/peer/peer_request_fields.h"

namespace tidemark::wire {

struct PeerMessageKind {
  CaseLabel label;
  // Sets `body` to a default message of this kind.
  void (*init_body)(server::PeerBody* body);
};

std::span<const PeerMessageKind> PeerMessageKinds();
// Finds a kind by its name or number; nullptr if there is none.
const PeerMessageKind* FindPeerMessageKind(std::string_view name);
const PeerMessageKind* FindPeerMessageKind(uint8_t number);

CaseLabel LabelOfBody(const server::PeerBody& body);

// Visits the fields of a message, except its header and kind.
template <typename Visitor>
void DescribeBody(Visitor& visit, FieldRef<Visitor, server::PeerBody> body) {
  const auto describe = [&visit](auto& part) { Describe(visit, part); };
  std::visit(
      Overloaded{
          [&](FieldRef<Visitor, raft::Body> raft_body) { std::visit(describe, raft_body); },
          [&](FieldRef<Visitor, server::PeerRequest> peer_request) { describe(peer_request); },
          [&](FieldRef<Visitor, server::PeerReply> reply) { describe(reply); },
          [&](FieldRef<Visitor, server::StateHash> state_hash) { describe(state_hash); }},
      body);
}

}  // namespace tidemark::wire

#endif  // TIDEMARK_NODE_WIRE_PEER_MESSAGES_H_
