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

bool SamePart(const raft::AppendEntries& a, const raft::AppendEntries& b) {
  return a.term == b.term && a.prev == b.prev && a.commit_index == b.commit_index &&
         a.round == b.round && a.boot_id == b.boot_id &&
         std::equal(a.entries.begin(), a.entries.end(), b.entries.begin(), b.entries.end(),
                    [](const raft::EntryRef& x, const raft::EntryRef& y) { return *x == *y; });
}

template <typename T>
bool SamePart(const T& a, const T& b) {
  return a == b;
}

template <typename... Alternatives>
bool SameVariant(const std::variant<Alternatives...>& a, const std::variant<Alternatives...>& b) {
  return a.index() == b.index() &&
         std::visit(
             [&](const auto& part) {
               return SamePart(part, std::get<std::decay_t<decltype(part)>>(b));
             },
             a);
}

bool SameBody(const server::PeerBody& a, const server::PeerBody& b) {
  if (a.index() != b.index()) return false;
  if (const auto* consensus = std::get_if<raft::Body>(&a)) {
    return SameVariant(*consensus, std::get<raft::Body>(b));
  }
  if (const auto* peer_request = std::get_if<server::PeerRequest>(&a)) {
    return *peer_request == std::get<server::PeerRequest>(b);
  }
  if (const auto* answer = std::get_if<server::PeerReply>(&a)) {
    return *answer == std::get<server::PeerReply>(b);
  }
  return std::get<server::StateHash>(a) == std::get<server::StateHash>(b);
}

}  // namespace

server::PeerMessage RandomPeerMessage(Random* random) {
  MessageMaker maker(random);
  const PeerKind& kind = PeerKinds()[random->Next() % PeerKinds().size()];
  server::PeerMessage message;
  maker.Object("", message.header);
  maker.Draw(message.body, [&](server::PeerBody& body) {
    kind.begin(&body);
    DescribeBody(maker, body);
  });
  return message;
}

bool Same(const server::PeerMessage& a, const server::PeerMessage& b) {
  return a.header == b.header && SameBody(a.body, b.body);
}

}  // namespace tidemark::wire
