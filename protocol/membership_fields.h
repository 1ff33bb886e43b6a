// The Describe functions (described.h) that serialize a membership.
#ifndef TIDEMARK_PROTOCOL_MEMBERSHIP_FIELDS_H_
#define TIDEMARK_PROTOCOL_MEMBERSHIP_FIELDS_H_

#include <algorithm>

#include "common/base/described.h"
#include "protocol/ids.h"
#include "protocol/membership.h"

namespace tidemark {

constexpr CaseLabel LabelOf(MemberRole role) {
  switch (role) {
    case MemberRole::kVoter:
      return {1, "voter"};
    case MemberRole::kLearner:
      return {2, "learner"};
  }
  return {};
}
inline constexpr Cases<MemberRole> kMemberRoles(LabelOf);

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, TargetMember> member) {
  auto& [node, role, peer_address, client_address, replaced_by] = member;
  visit.Name("node", node);
  DescribeCase(visit, "role", role, kMemberRoles);
  visit.OptionalText("peer_address", peer_address);
  visit.OptionalText("client_address", client_address);
  visit.OptionalText("replaced_by", replaced_by);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Membership> membership) {
  auto& [changed_at, members] = membership;
  visit.Count("changed_at", changed_at);
  visit.List("members", members, 0, kMaxMembers);
  constexpr auto kIsOutOfOrder = [](const TargetMember& a, const TargetMember& b) {
    return a.node >= b.node;
  };
  if (std::ranges::adjacent_find(members, kIsOutOfOrder) != members.end()) {
    visit.Refuse("members", "members sorted by name, each once");
  }
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Member> member) {
  auto& [id, incarnation] = member;
  visit.Name("node_id", id);
  visit.Identity("incarnation", incarnation);
}

}  // namespace tidemark

#endif  // TIDEMARK_PROTOCOL_MEMBERSHIP_FIELDS_H_
