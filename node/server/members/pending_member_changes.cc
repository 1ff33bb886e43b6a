#include "node/server/members/pending_member_changes.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "common/base/assert.h"

namespace tidemark::server {

using protocol::ChangeMember;
using protocol::ChangeMemberOk;
using protocol::ClientRef;

namespace {

std::optional<MemberRole> RoleIn(const raft::Configuration& configuration, const NodeId& node) {
  const raft::ConfiguredMember* const member = configuration.Find(node);
  return member == nullptr ? std::nullopt : std::optional(member->role);
}

// Returns the role that `node` has in the end if nothing else is changed.
std::optional<MemberRole> FinalRole(const Membership& membership, const NodeId& node) {
  const WantedMember* const wanted = membership.Find(node);
  if (wanted == nullptr || !wanted->replaced_by.empty()) return std::nullopt;
  return wanted->role;
}

}  // namespace

std::vector<RequestedRole> RequestedRoles(const ChangeMember& change) {
  switch (change.kind) {
    case ChangeMember::Kind::kAdd:
      return {{change.node, change.role}};
    case ChangeMember::Kind::kRemove:
      return {{change.node, std::nullopt}};
    case ChangeMember::Kind::kPromote:
      return {{change.node, MemberRole::kVoter}};
    case ChangeMember::Kind::kDemote:
      return {{change.node, MemberRole::kLearner}};
    case ChangeMember::Kind::kReplace:
      break;
  }
  return {{change.node, std::nullopt}, {change.by, std::nullopt}};
}

WaitingChanges::WaitingChanges(const NodeView* node, ReplyPort* clients)
    : node_(*node), clients_(*clients) {}

void WaitingChanges::Add(uint64_t number, ClientRef from, std::vector<RequestedRole> roles,
                         ChangeMemberOk ok, std::optional<protocol::Session> session) {
  TM_ASSERT(!roles.empty() && !ok.changing);
  Pending pending;
  pending.from = std::move(from);
  pending.roles = std::move(roles);
  pending.ok = ok;
  pending.session = session;
  Check(pending_.Add(number, node_.NewExpiry(), std::move(pending)));
}

void WaitingChanges::Check(Pending* change) {
  if (node_.applied() < change->ok.commit_index) return;
  const Membership& membership = node_.state().membership();
  if (RequestedRole& by = change->roles.back(); change->roles.size() == 2 && !by.role) {
    // The new node takes the old node's role. In a retry, the old node may have left already.
    const WantedMember* const old = membership.Find(change->roles.front().node);
    by.role =
        old != nullptr ? old->role : FinalRole(membership, by.node).value_or(MemberRole::kVoter);
  }
  if (IsOverruled(*change)) return Finish(change, Outcome::kNotKnown);
  if (IsCarriedOut(*change)) Finish(change, Outcome::kCarriedOut);
}

// Returns whether a later change has asked for another role. A node that is being replaced keeps
// its role until it leaves, so it may still be promoted or demoted.
bool WaitingChanges::IsOverruled(const Pending& change) const {
  const Membership& membership = node_.state().membership();
  return std::ranges::any_of(change.roles, [&](const RequestedRole& requested) {
    if (!requested.role) return FinalRole(membership, requested.node).has_value();
    const WantedMember* const wanted = membership.Find(requested.node);
    return wanted == nullptr || wanted->role != requested.role;
  });
}

// Returns whether the membership change is complete. Its configuration must be committed, because a
// new leader may lack an uncommitted one.
bool WaitingChanges::IsCarriedOut(const Pending& change) const {
  const raft::Configuration* const configuration = node_.log().configuration();
  if (configuration == nullptr || configuration->former) return false;
  if (node_.log().configuration_index() > node_.raft().commit_index()) return false;
  return std::ranges::all_of(change.roles, [&](const RequestedRole& requested) {
    // A node that has come back without its data has no role until it is readmitted.
    const raft::ConfiguredMember* const member = configuration->Find(requested.node);
    const bool is_emptied = member != nullptr && node_.raft().HasResetIncarnation(member->node);
    if (is_emptied) return false;
    return RoleIn(*configuration, requested.node) == requested.role;
  });
}

// Returns whether the removal of this node completes the change. A removed node may never get the
// final configuration, so its replacement's role is taken from the last one that it has.
bool WaitingChanges::IsOwnRemoval(const Pending& change) const {
  const auto is_self = [&](const RequestedRole& one) { return one.node == node_.self(); };
  if (!std::ranges::any_of(change.roles, is_self)) return false;
  const raft::Configuration* const configuration = node_.log().configuration();
  return std::ranges::all_of(change.roles, [&](const RequestedRole& requested) {
    if (is_self(requested)) return !requested.role;
    return configuration != nullptr && requested.role &&
           RoleIn(*configuration, requested.node) == requested.role;
  });
}

void WaitingChanges::Finish(Pending* change, Outcome outcome) {
  TM_ASSERT(change != nullptr);
  change->ok.changing = outcome == Outcome::kNotKnown;
  const std::unique_ptr<Pending> done = pending_.Remove(change);
  clients_.Reply(std::move(done->from), done->ok, done->session);
}

void WaitingChanges::Advanced() {
  pending_.ForEach([this](Pending* change) { Check(change); });
}

void WaitingChanges::Expire(Time until) {
  while (Pending* const change = pending_.NextExpired(until)) {
    Finish(change, Outcome::kNotKnown);
  }
}

void WaitingChanges::Suspend() {
  const bool left = static_cast<bool>(node_.raft().removed_at());
  pending_.ForEach([&](Pending* change) {
    const bool own = IsOwnRemoval(*change);
    Finish(change, left && own ? Outcome::kCarriedOut : Outcome::kNotKnown);
  });
  TM_ASSERT(pending_.empty());
}

}  // namespace tidemark::server
