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
  const TargetMember* const target = membership.Find(node);
  if (target == nullptr || !target->replaced_by.empty()) return std::nullopt;
  return target->role;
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
  return {{change.node, std::nullopt}, {change.replacement, std::nullopt}};
}

PendingMemberChanges::PendingMemberChanges(const NodeView* node, ReplyPort* reply_port)
    : node_(*node), reply_port_(*reply_port) {}

void PendingMemberChanges::Add(uint64_t request_number, ClientRef from,
                               std::vector<RequestedRole> roles, ChangeMemberOk reply,
                               std::optional<protocol::Session> session) {
  TM_ASSERT(!roles.empty() && !reply.is_changing);
  PendingChange pending;
  pending.from = std::move(from);
  pending.requested_roles = std::move(roles);
  pending.reply = reply;
  pending.session = session;
  ReplyIfResolved(
      pending_changes_.Add(request_number, node_.NewRequestDeadline(), std::move(pending)));
}

void PendingMemberChanges::ReplyIfResolved(PendingChange* change) {
  if (node_.applied_index() < change->reply.commit_index) return;
  const Membership& membership = node_.state().membership();
  if (RequestedRole& replacement = change->requested_roles.back();
      change->requested_roles.size() == 2 && !replacement.role) {
    // The new node takes the old node's role. In a retry, the old node may have left already.
    const TargetMember* const replaced = membership.Find(change->requested_roles.front().node);
    replacement.role = replaced != nullptr
                           ? replaced->role
                           : FinalRole(membership, replacement.node).value_or(MemberRole::kVoter);
  }
  if (IsSuperseded(*change)) return ReplyAndRemove(change, ChangeOutcome::kUnknown);
  if (IsComplete(*change)) ReplyAndRemove(change, ChangeOutcome::kComplete);
}

// Returns whether a later change has asked for another role. A node that is being replaced keeps
// its role until it leaves, so it may still be promoted or demoted.
bool PendingMemberChanges::IsSuperseded(const PendingChange& change) const {
  const Membership& membership = node_.state().membership();
  return std::ranges::any_of(change.requested_roles, [&](const RequestedRole& requested) {
    if (!requested.role) return FinalRole(membership, requested.node).has_value();
    const TargetMember* const target = membership.Find(requested.node);
    return target == nullptr || target->role != requested.role;
  });
}

// Returns whether the membership change is complete. Its configuration must be committed, because a
// new leader may lack an uncommitted one.
bool PendingMemberChanges::IsComplete(const PendingChange& change) const {
  const raft::Configuration* const configuration = node_.log().configuration();
  if (configuration == nullptr || configuration->former) return false;
  if (node_.log().configuration_index() > node_.raft().commit_index()) return false;
  return std::ranges::all_of(change.requested_roles, [&](const RequestedRole& requested) {
    // A node that has come back without its data has no role until it is readmitted.
    const raft::ConfiguredMember* const member = configuration->Find(requested.node);
    const bool lost_its_data = member != nullptr && node_.raft().HasNewIncarnation(member->node);
    if (lost_its_data) return false;
    return RoleIn(*configuration, requested.node) == requested.role;
  });
}

// Returns whether the removal of this node completes the change. A removed node may never get the
// final configuration, so its replacement's role is taken from the last one that it has.
bool PendingMemberChanges::IsOwnRemoval(const PendingChange& change) const {
  const auto is_self = [&](const RequestedRole& role) { return role.node == node_.self(); };
  if (!std::ranges::any_of(change.requested_roles, is_self)) return false;
  const raft::Configuration* const configuration = node_.log().configuration();
  return std::ranges::all_of(change.requested_roles, [&](const RequestedRole& requested) {
    if (is_self(requested)) return !requested.role;
    return configuration != nullptr && requested.role &&
           RoleIn(*configuration, requested.node) == requested.role;
  });
}

void PendingMemberChanges::ReplyAndRemove(PendingChange* change, ChangeOutcome outcome) {
  TM_ASSERT(change != nullptr);
  change->reply.is_changing = outcome == ChangeOutcome::kUnknown;
  const std::unique_ptr<PendingChange> finished = pending_changes_.Remove(change);
  reply_port_.Reply(std::move(finished->from), finished->reply, finished->session);
}

void PendingMemberChanges::OnAppliedIndexAdvanced() {
  pending_changes_.ForEach([this](PendingChange* change) { ReplyIfResolved(change); });
}

void PendingMemberChanges::ReplyToExpired(Time until) {
  while (PendingChange* const change = pending_changes_.NextExpired(until)) {
    ReplyAndRemove(change, ChangeOutcome::kUnknown);
  }
}

void PendingMemberChanges::ReplyToAll() {
  const bool was_removed = static_cast<bool>(node_.raft().removal_index());
  pending_changes_.ForEach([&](PendingChange* change) {
    const bool is_own_removal = IsOwnRemoval(*change);
    ReplyAndRemove(
        change, was_removed && is_own_removal ? ChangeOutcome::kComplete : ChangeOutcome::kUnknown);
  });
  TM_ASSERT(pending_changes_.empty());
}

}  // namespace tidemark::server
