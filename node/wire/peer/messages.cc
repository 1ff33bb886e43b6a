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

using Ask = decltype(server::PeerRequest::ask);
using Result = decltype(server::PeerReply::result);

// Wraps a message into the alternative of PeerBody that contains it.
server::PeerBody Carrying(raft::Body message) { return message; }
server::PeerBody Carrying(Ask ask) { return server::PeerRequest{0, 0, std::move(ask)}; }
server::PeerBody Carrying(Result result) { return server::PeerReply{0, 0, std::move(result)}; }
server::PeerBody Carrying(server::StateHash state) { return state; }

template <typename Message>
constexpr PeerKind KindOf() {
  return {LabelOf(static_cast<const Message*>(nullptr)),
          [](server::PeerBody* body) { *body = Carrying(Message()); }};
}

template <typename... Messages, typename... Asks, typename... Results>
constexpr auto AllKinds(const std::variant<Messages...>* /*bodies*/,
                        const std::variant<Asks...>* /*asks*/,
                        const std::variant<Results...>* /*results*/) {
  return std::array{KindOf<Messages>()..., KindOf<Asks>()..., KindOf<Results>()...,
                    KindOf<server::StateHash>()};
}

constexpr auto kKinds =
    AllKinds(static_cast<const raft::Body*>(nullptr), static_cast<const Ask*>(nullptr),
             static_cast<const Result*>(nullptr));

constexpr bool AllDiffer() {
  for (size_t i = 0; i < kKinds.size(); ++i) {
    for (size_t j = 0; j < i; ++j) {
      const CaseLabel& one = kKinds[i].word;
      const CaseLabel& other = kKinds[j].word;
      if (one.number == other.number || one.name == other.name) return false;
    }
  }
  return true;
}
static_assert(AllDiffer());

}  // namespace

std::span<const PeerKind> PeerKinds() { return kKinds; }

const PeerKind* FindPeerKind(std::string_view name) {
  for (const PeerKind& kind : kKinds) {
    if (kind.word.name == name) return &kind;
  }
  return nullptr;
}

const PeerKind* FindPeerKind(uint8_t number) {
  for (const PeerKind& kind : kKinds) {
    if (kind.word.number == number) return &kind;
  }
  return nullptr;
}

CaseLabel LabelOfBody(const server::PeerBody& body) {
  constexpr auto kWordOf = [](const auto& message) { return LabelOf(&message); };
  return std::visit(
      Overloaded{
          [&](const raft::Body& consensus) { return std::visit(kWordOf, consensus); },
          [&](const server::PeerRequest& peer_request) {
            return std::visit(kWordOf, peer_request.ask);
          },
          [&](const server::PeerReply& answer) { return std::visit(kWordOf, answer.result); },
          [&](const server::StateHash& state) { return kWordOf(state); }},
      body);
}

}  // namespace tidemark::wire
