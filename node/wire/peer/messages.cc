#include "node/wire/peer/messages.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>
#include <variant>

#include "common/base/described.h"
#include "common/base/overloaded.h"

namespace tidemark::wire {
namespace {

using PeerRequestBody = decltype(server::PeerRequest::body);
using PeerReplyResult = decltype(server::PeerReply::result);

// Wraps a message into the alternative of PeerBody that contains it.
server::PeerBody WrapInPeerBody(raft::Body message) { return message; }
server::PeerBody WrapInPeerBody(PeerRequestBody body) {
  return server::PeerRequest{0, 0, std::move(body)};
}
server::PeerBody WrapInPeerBody(PeerReplyResult result) {
  return server::PeerReply{0, 0, std::move(result)};
}
server::PeerBody WrapInPeerBody(server::StateHash state_hash) { return state_hash; }

template <typename Message>
constexpr PeerMessageKind KindOf() {
  return {LabelOf(static_cast<const Message*>(nullptr)),
          [](server::PeerBody* body) { *body = WrapInPeerBody(Message()); }};
}

template <typename... Messages, typename... Requests, typename... Results>
constexpr auto AllKinds(const std::variant<Messages...>* /*bodies*/,
                        const std::variant<Requests...>* /*requests*/,
                        const std::variant<Results...>* /*results*/) {
  return std::array{KindOf<Messages>()..., KindOf<Requests>()..., KindOf<Results>()...,
                    KindOf<server::StateHash>()};
}

constexpr auto kMessageKinds =
    AllKinds(static_cast<const raft::Body*>(nullptr), static_cast<const PeerRequestBody*>(nullptr),
             static_cast<const PeerReplyResult*>(nullptr));

constexpr bool AreLabelsUnique() {
  for (size_t i = 0; i < kMessageKinds.size(); ++i) {
    for (size_t j = 0; j < i; ++j) {
      const CaseLabel& label = kMessageKinds[i].label;
      const CaseLabel& other_label = kMessageKinds[j].label;
      if (label.number == other_label.number || label.name == other_label.name) return false;
    }
  }
  return true;
}
static_assert(AreLabelsUnique());

}  // namespace

std::span<const PeerMessageKind> PeerMessageKinds() { return kMessageKinds; }

const PeerMessageKind* FindPeerMessageKind(std::string_view name) {
  for (const PeerMessageKind& kind : kMessageKinds) {
    if (kind.label.name == name) return &kind;
  }
  return nullptr;
}

const PeerMessageKind* FindPeerMessageKind(uint8_t number) {
  for (const PeerMessageKind& kind : kMessageKinds) {
    if (kind.label.number == number) return &kind;
  }
  return nullptr;
}

CaseLabel LabelOfBody(const server::PeerBody& body) {
  constexpr auto kLabelOf = [](const auto& message) { return LabelOf(&message); };
  return std::visit(
      Overloaded{[&](const raft::Body& raft_body) { return std::visit(kLabelOf, raft_body); },
                 [&](const server::PeerRequest& peer_request) {
                   return std::visit(kLabelOf, peer_request.body);
                 },
                 [&](const server::PeerReply& reply) { return std::visit(kLabelOf, reply.result); },
                 [&](const server::StateHash& state_hash) { return kLabelOf(state_hash); }},
      body);
}

}  // namespace tidemark::wire
