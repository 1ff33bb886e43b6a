#include "node/server/members/list_members.h"

#include <algorithm>
#include <optional>

namespace tidemark::server {

using protocol::MembersOk;
using protocol::MemberState;

MembersOk ListMembers(const NodeView& node) {
  const Membership& target_membership = node.state().membership();
  MembersOk reply{Index(target_membership.changed_at), false, node.leader(), {}};
  const raft::Configuration* configuration = node.log().ConfigurationAt(node.raft().commit_index());
  if (configuration == nullptr) {
    reply.is_changing = !node.raft().IsMember();
    return reply;
  }
  for (const TargetMember& member : target_membership.members) {
    if (configuration->Find(member.node) != nullptr) continue;
    if (!member.replaced_by.empty()) continue;  // it has never joined, and is no longer wanted
    reply.members.push_back(
        {member.node, {}, member.role, member.peer_address, member.client_address});
  }
  const auto add_member = [&](const raft::ConfiguredMember& member) {
    const TargetMember* target = target_membership.Find(member.node.id);
    const bool is_staying = target != nullptr && target->replaced_by.empty();
    const auto target_role = is_staying ? std::optional(target->role) : std::nullopt;
    // A node that has come back without its data has no role until the leader has readmitted it to
    // the configuration.
    const bool lost_its_data = is_staying && node.raft().HasNewIncarnation(member.node);
    const auto current_role = lost_its_data ? std::nullopt : std::optional(member.role);
    reply.members.push_back(
        {member.node.id, current_role, target_role, member.peer_address, member.client_address});
  };
  for (const raft::ConfiguredMember& member : configuration->members) add_member(member);
  if (configuration->former) {
    for (const raft::ConfiguredMember& member : configuration->former->members) {
      if (configuration->Find(member.node.id) == &member) add_member(member);
    }
  }
  std::ranges::sort(reply.members, {}, &MemberState::node);
  reply.is_changing = configuration->former.has_value() ||
                      node.log().configuration_index() > node.raft().commit_index() ||
                      std::ranges::any_of(reply.members, [](const MemberState& member) {
                        return member.role != member.target_role;
                      });
  return reply;
}

}  // namespace tidemark::server
