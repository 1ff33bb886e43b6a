#include "node/server/members/list_members.h"

#include <algorithm>
#include <optional>

namespace tidemark::server {

using protocol::MembersOk;
using protocol::MemberState;

MembersOk ListMembers(const NodeView& node) {
  const Membership& wanted = node.state().membership();
  MembersOk members{Index(wanted.changed_at), false, node.leader(), {}};
  const raft::Configuration* configuration = node.log().ConfigurationAt(node.raft().commit_index());
  if (configuration == nullptr) {
    members.changing = !node.raft().IsCounted();
    return members;
  }
  for (const WantedMember& one : wanted.members) {
    if (configuration->Find(one.node) != nullptr) continue;
    members.members.push_back({one.node, {}, one.role, one.peer_address, one.client_address});
  }
  const auto add = [&](const raft::ConfiguredMember& one) {
    const WantedMember* asked = wanted.Find(one.node.id);
    const bool stays = asked != nullptr && asked->replaced_by.empty();
    const auto role = stays ? std::optional(asked->role) : std::nullopt;
    // A node that has come back without its data has no role until the leader has readmitted it to
    // the configuration.
    const bool returns = stays && node.raft().HasResetIncarnation(one.node);
    const auto has = returns ? std::nullopt : std::optional(one.role);
    members.members.push_back({one.node.id, has, role, one.peer_address, one.client_address});
  };
  for (const raft::ConfiguredMember& one : configuration->members) add(one);
  if (configuration->former) {
    for (const raft::ConfiguredMember& one : configuration->former->members) {
      if (configuration->Find(one.node.id) == &one) add(one);
    }
  }
  std::sort(members.members.begin(), members.members.end(),
            [](const MemberState& a, const MemberState& b) { return a.node < b.node; });
  members.changing = configuration->former.has_value() ||
                     node.log().configuration_index() > node.raft().commit_index() ||
                     std::any_of(members.members.begin(), members.members.end(),
                                 [](const MemberState& one) { return one.role != one.wanted; });
  return members;
}

}  // namespace tidemark::server
