#include "client_cli/output/member_progress.h"

#include <algorithm>
#include <vector>

#include "client_cli/output/render.h"
#include "common/base/concat.h"

namespace tidemark::cli {
namespace {

using protocol::MemberState;

MemberState FindMemberState(const std::string& node,
                            const std::vector<MemberState>& member_states) {
  const auto found = std::ranges::find(member_states, node, &MemberState::node);
  return found == member_states.end() ? MemberState{node} : *found;
}

// Returns the role that the change asks for `change.node`, or nullopt if that node is to leave.
std::optional<MemberRole> TargetRoleOf(const client::ChangeMember& change) {
  using Kind = client::ChangeMember::Kind;
  switch (change.kind) {
    case Kind::kAdd:
      return change.role == client::Role::kVoter ? MemberRole::kVoter : MemberRole::kLearner;
    case Kind::kPromote:
      return MemberRole::kVoter;
    case Kind::kDemote:
      return MemberRole::kLearner;
    case Kind::kRemove:
    case Kind::kReplace:
      break;
  }
  return std::nullopt;
}

// Describes the member's pending step. REQUIRES: its role differs from the target role.
std::string_view DescribePendingStep(const MemberState& member) {
  if (!member.target_role) return " has not left yet";
  if (!member.role) return " has not joined yet; if it runs, its log says why";
  return member.target_role == MemberRole::kVoter ? " gets its vote when it has all data"
                                                  : " still votes";
}

MemberProgress UndoneProgress(const MemberState& member) {
  return {MemberProgress::State::kUndone,
          Concat(member.node, " is to be ",
                 member.target_role ? "a " + RenderRole(member.target_role) : "no member")};
}

}  // namespace

MemberProgress ProgressOf(const std::optional<client::ChangeMember>& change,
                          const protocol::MembersOk& members) {
  const std::vector<MemberState>& member_states = members.members;
  std::vector<MemberState> awaited_members = change ? std::vector<MemberState>() : member_states;
  // In a replacement, list the new node first, since the old node's removal waits for it.
  if (change && change->kind == client::ChangeMember::Kind::kReplace) {
    awaited_members.push_back(FindMemberState(change->by, member_states));
    if (!awaited_members.back().target_role) return UndoneProgress(awaited_members.back());
  }
  if (change) {
    awaited_members.push_back(FindMemberState(change->node, member_states));
    if (awaited_members.back().target_role != TargetRoleOf(*change)) {
      return UndoneProgress(awaited_members.back());
    }
  }
  const auto has_target_role = [](const MemberState& member) {
    return member.role == member.target_role;
  };
  std::string remaining_work;
  for (const MemberState& member : awaited_members) {
    if (!has_target_role(member)) {
      ConcatTo(&remaining_work, remaining_work.empty() ? "" : ", ", member.node,
               DescribePendingStep(member));
    }
  }
  // During joint consensus, all members have their new roles, but a majority of the old voters is
  // still needed.
  if (members.is_changing && std::ranges::all_of(member_states, has_target_role)) {
    remaining_work = "the former voters are still needed";
  }
  if (remaining_work.empty()) return {MemberProgress::State::kComplete, ""};
  return {MemberProgress::State::kInProgress,
          members.leader.empty() ? "no leader is known" : remaining_work};
}

}  // namespace tidemark::cli
