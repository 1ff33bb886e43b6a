#include "node/kv/membership.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "common/base/assert.h"
#include "node/kv/hash.h"

namespace tidemark::kv {

using protocol::ChangeMember;
using protocol::CommandResult;
using protocol::Done;
using protocol::LogIndex;
using protocol::MemberRefused;

namespace {

using Members = std::vector<TargetMember>;
using Cause = MemberRefused::Cause;

Members::iterator LowerBound(std::string_view node, Members* members) {
  return std::ranges::lower_bound(*members, node, {}, &TargetMember::node);
}

TargetMember* FindMember(std::string_view node, Members* members) {
  const auto it = LowerBound(node, members);
  return it == members->end() || it->node != node ? nullptr : &*it;
}

// Whether `members` has a voter. Voters that are being replaced do not count, since they will
// leave.
bool HasVoter(const Members& members) {
  return std::ranges::any_of(members, [](const TargetMember& member) {
    return member.role == MemberRole::kVoter && member.replaced_by.empty();
  });
}

CommandResult AddMember(TargetMember member, Members* members) {
  if (FindMember(member.node, members) != nullptr) return MemberRefused{Cause::kAlreadyMember};
  if (members->size() >= kMaxMembers) return MemberRefused{Cause::kTooManyMembers};
  members->insert(LowerBound(member.node, members), std::move(member));
  return Done{};
}

CommandResult RemoveMember(std::string_view node, Members* members) {
  Members remaining = *members;
  remaining.erase(LowerBound(node, &remaining));
  for (TargetMember& member : remaining) {
    if (member.replaced_by == node) member.replaced_by.clear();
  }
  if (!HasVoter(remaining)) return MemberRefused{Cause::kLastVoter};
  *members = std::move(remaining);
  return Done{};
}

// Adds `change.replacement` as the successor of `change.node`, and of any node that `change.node`
// was itself replacing.
CommandResult ReplaceMember(const ChangeMember& change, Members* members) {
  const MemberRole role = FindMember(change.node, members)->role;
  CommandResult result = AddMember(
      {change.replacement, role, change.peer_address, change.client_address, {}}, members);
  if (!std::holds_alternative<Done>(result)) return result;
  for (TargetMember& member : *members) {
    const bool is_leaving = member.node == change.node || member.replaced_by == change.node;
    if (is_leaving) member.replaced_by = change.replacement;
  }
  return result;
}

CommandResult SetRole(std::string_view node, MemberRole role, Members* members) {
  Members new_members = *members;
  FindMember(node, &new_members)->role = role;
  if (role == MemberRole::kLearner && !HasVoter(new_members)) {
    return MemberRefused{Cause::kLastVoter};
  }
  *members = std::move(new_members);
  return Done{};
}

CommandResult ApplyToMembers(const ChangeMember& change, Members* members) {
  using Kind = ChangeMember::Kind;
  if (change.kind != Kind::kAdd && FindMember(change.node, members) == nullptr) {
    return MemberRefused{Cause::kNotMember};
  }
  switch (change.kind) {
    case Kind::kAdd:
      return AddMember({change.node, change.role, change.peer_address, change.client_address, {}},
                       members);
    case Kind::kRemove:
      return RemoveMember(change.node, members);
    case Kind::kReplace:
      return ReplaceMember(change, members);
    case Kind::kPromote:
      return SetRole(change.node, MemberRole::kVoter, members);
    case Kind::kDemote:
      return SetRole(change.node, MemberRole::kLearner, members);
  }
  TM_ASSERT(false && "no such change");
  return Done{};
}

}  // namespace

CommandResult ApplyMemberChange(LogIndex index, const ChangeMember& change,
                                Membership* membership) {
  TM_ASSERT(index > membership->changed_at);
  if (change.if_changed_at != 0 && change.if_changed_at != membership->changed_at) {
    return MemberRefused{Cause::kChangedSince};
  }
  CommandResult result = ApplyToMembers(change, &membership->members);
  if (std::holds_alternative<Done>(result)) membership->changed_at = index;
  return result;
}

void RemoveReplacedMembers(const std::vector<TargetMember>& raft_members, Membership* membership) {
  const Membership raft_membership{0, raft_members};
  std::erase_if(membership->members, [&](const TargetMember& member) {
    return !member.replaced_by.empty() && raft_membership.Find(member.node) == nullptr &&
           raft_membership.Find(member.replaced_by) != nullptr;
  });
}

uint64_t HashMembership(const Membership& membership) {
  uint64_t hash = HashStep(membership.changed_at, membership.members.size());
  for (const TargetMember& member : membership.members) {
    hash = HashText(HashStep(hash, static_cast<uint64_t>(member.role)), member.node);
    hash = HashText(HashText(hash, member.peer_address), member.client_address);
    hash = HashText(hash, member.replaced_by);
  }
  return HashFinish(hash);
}

}  // namespace tidemark::kv
