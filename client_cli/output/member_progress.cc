#include "client_cli/output/member_progress.h"

#include <algorithm>
#include <vector>

#include "client_cli/output/render.h"
#include "common/base/concat.h"

namespace tidemark::cli {
namespace {

using protocol::MemberState;

MemberState StateOf(const std::string& node, const std::vector<MemberState>& all) {
  const auto found = std::find_if(all.begin(), all.end(),
                                  [&](const MemberState& one) { return one.node == node; });
  return found == all.end() ? MemberState{node} : *found;
}

// Returns the role that the change asks for `change.node`, or nullopt if that node is to leave.
std::optional<MemberRole> AimOf(const client::ChangeMember& change) {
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

// Describes the member's pending step. REQUIRES: its role differs from the wanted role.
std::string_view ToDo(const MemberState& member) {
  if (!member.wanted) return " has not left yet";
  if (!member.role) return " has not joined yet; if it runs, its log says why";
  return member.wanted == MemberRole::kVoter ? " gets its vote when it has all data"
                                             : " still votes";
}

MemberProgress Undone(const MemberState& member) {
  return {MemberProgress::State::kUndone,
          Concat(member.node, " is to be ",
                 member.wanted ? "a " + RenderRole(member.wanted) : "no member")};
}

}  // namespace

MemberProgress ProgressOf(const std::optional<client::ChangeMember>& change,
                          const protocol::MembersOk& members) {
  const std::vector<MemberState>& all = members.members;
  std::vector<MemberState> awaited = change ? std::vector<MemberState>() : all;
  // In a replacement, list the new node first, since the old node's removal waits for it.
  if (change && change->kind == client::ChangeMember::Kind::kReplace) {
    awaited.push_back(StateOf(change->by, all));
    if (!awaited.back().wanted) return Undone(awaited.back());
  }
  if (change) {
    awaited.push_back(StateOf(change->node, all));
    if (awaited.back().wanted != AimOf(*change)) return Undone(awaited.back());
  }
  const auto is_done = [](const MemberState& one) { return one.role == one.wanted; };
  std::string text;
  for (const MemberState& member : awaited) {
    if (!is_done(member)) ConcatTo(&text, text.empty() ? "" : ", ", member.node, ToDo(member));
  }
  // During joint consensus, all members have their new roles, but a majority of the old voters is
  // still needed.
  if (members.changing && std::all_of(all.begin(), all.end(), is_done)) {
    text = "the former voters are still needed";
  }
  if (text.empty()) return {MemberProgress::State::kComplete, ""};
  return {MemberProgress::State::kGoesOn, members.leader.empty() ? "no leader is known" : text};
}

}  // namespace tidemark::cli
