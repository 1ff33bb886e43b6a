#include "node/wire/testing/random_messages.h"

#include <algorithm>
#include <type_traits>
#include <variant>

#include "common/base/random.h"
#include "node/raft/messages.h"
#include "node/raft/types.h"
#include "node/server/peer_messages.h"
#include "node/wire/peer/messages.h"
#include "node/wire/testing/random_message_filler.h"

namespace tidemark::wire {
namespace {

bool ArePartsEqual(const raft::AppendEntries& a, const raft::AppendEntries& b) {
  return a.term == b.term && a.prev == b.prev && a.commit_index == b.commit_index &&
         a.round == b.round && a.boot_id == b.boot_id &&
         std::ranges::equal(
             a.entries, b.entries,
             [](const raft::EntryRef& x, const raft::EntryRef& y) { return *x == *y; });
}

template <typename T>
bool ArePartsEqual(const T& a, const T& b) {
  return a == b;
}

template <typename... Alternatives>
bool AreVariantsEqual(const std::variant<Alternatives...>& a,
                      const std::variant<Alternatives...>& b) {
  return a.index() == b.index() &&
         std::visit(
             [&](const auto& part) {
               return ArePartsEqual(part, std::get<std::decay_t<decltype(part)>>(b));
             },
             a);
}

bool AreBodiesEqual(const server::PeerBody& a, const server::PeerBody& b) {
  if (a.index() != b.index()) return false;
  if (const auto* raft_body = std::get_if<raft::Body>(&a)) {
    return AreVariantsEqual(*raft_body, std::get<raft::Body>(b));
  }
  if (const auto* peer_request = std::get_if<server::PeerRequest>(&a)) {
    return *peer_request == std::get<server::PeerRequest>(b);
  }
  if (const auto* peer_reply = std::get_if<server::PeerReply>(&a)) {
    return *peer_reply == std::get<server::PeerReply>(b);
  }
  return std::get<server::StateHash>(a) == std::get<server::StateHash>(b);
}

}  // namespace

server::PeerMessage RandomPeerMessage(Random* random) {
  RandomMessageFiller filler(random);
  const PeerMessageKind& kind = PeerMessageKinds()[random->Next() % PeerMessageKinds().size()];
  server::PeerMessage message;
  filler.Object("", message.header);
  filler.FillUntilValid(message.body, [&](server::PeerBody& body) {
    kind.init_body(&body);
    DescribeBody(filler, body);
  });
  return message;
}

bool AreMessagesEqual(const server::PeerMessage& a, const server::PeerMessage& b) {
  return a.header == b.header && AreBodiesEqual(a.body, b.body);
}

}  // namespace tidemark::wire
