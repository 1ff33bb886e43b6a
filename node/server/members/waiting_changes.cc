#include "node/server/members/waiting_changes.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "common/base/assert.h"
#include "protocol/membership.h"

namespace tidemark::server {

using protocol::ChangeMemberOk;
using protocol::ClientRef;

namespace {

// Returns whether `node` has its desired role in `configuration`, or is absent if it should be.
bool IsAsWanted(const raft::Configuration& configuration, const Membership& membership,
                const NodeId& node) {
  const WantedMember* const wanted = membership.Find(node);
  const raft::ConfiguredMember* const member = configuration.Find(node);
  if (wanted == nullptr || !wanted->replaced_by.empty()) return member == nullptr;
  return member != nullptr && member->role == wanted->role;
}

}  // namespace

WaitingChanges::WaitingChanges(const NodeView* node, ReplyPort* clients)
    : node_(*node), clients_(*clients) {}

void WaitingChanges::Add(uint64_t number, ClientRef from, std::vector<NodeId> nodes,
                         ChangeMemberOk ok, std::optional<protocol::Session> session) {
  TM_ASSERT(!nodes.empty() && !ok.changing);
  Pending change;
  change.from = std::move(from);
  change.nodes = std::move(nodes);
  change.ok = ok;
  change.session = session;
  Pending* const added = pending_.Add(number, node_.NewExpiry(), std::move(change));
  if (IsCarriedOut(*added)) Finish(added, Outcome::kCarriedOut);
}

// Returns whether the membership change is complete. Its configuration must be committed, because a
// new leader may lack an uncommitted one.
bool WaitingChanges::IsCarriedOut(const Pending& change) const {
  if (node_.applied() < change.ok.commit_index) return false;
  const raft::Configuration* const configuration = node_.log().configuration();
  if (configuration == nullptr || configuration->former) return false;
  if (node_.log().configuration_index() > node_.raft().commit_index()) return false;
  return std::all_of(change.nodes.begin(), change.nodes.end(), [&](const NodeId& node) {
    return IsAsWanted(*configuration, node_.state().membership(), node);
  });
}

void WaitingChanges::Finish(Pending* change, Outcome outcome) {
  TM_ASSERT(change != nullptr);
  change->ok.changing = outcome == Outcome::kNotKnown;
  const std::unique_ptr<Pending> done = pending_.Remove(change);
  clients_.Reply(std::move(done->from), done->ok, done->session);
}

void WaitingChanges::Advanced() {
  pending_.ForEach([this](Pending* change) {
    if (IsCarriedOut(*change)) Finish(change, Outcome::kCarriedOut);
  });
}

void WaitingChanges::Expire(Time until) {
  while (Pending* const change = pending_.NextExpired(until)) {
    Finish(change, Outcome::kNotKnown);
  }
}

void WaitingChanges::Suspend() {
  // If this node was removed, report the membership changes that concern it as complete, even if it
  // lacks their final configuration entry.
  const bool left = static_cast<bool>(node_.raft().removed_at());
  pending_.ForEach([&](Pending* change) {
    const auto& nodes = change->nodes;
    const bool own = std::find(nodes.begin(), nodes.end(), node_.self()) != nodes.end();
    Finish(change, left && own ? Outcome::kCarriedOut : Outcome::kNotKnown);
  });
  TM_ASSERT(pending_.empty());
}

}  // namespace tidemark::server
