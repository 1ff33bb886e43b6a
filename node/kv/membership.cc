#include "node/kv/membership.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "common/base/assert.h"
#include "node/kv/hash.h"

namespace tidemark::kv {

using protocol::ChangeMember;
using protocol::Done;
using protocol::LogIndex;
using protocol::MemberRefused;
using protocol::Result;

namespace {

using Members = std::vector<WantedMember>;
using Why = MemberRefused::Why;

Members::iterator PlaceOf(std::string_view node, Members* members) {
  return std::lower_bound(
      members->begin(), members->end(), node,
      [](const WantedMember& member, std::string_view id) { return member.node < id; });
}

WantedMember* Find(std::string_view node, Members* members) {
  const auto place = PlaceOf(node, members);
  return place == members->end() || place->node != node ? nullptr : &*place;
}

// Whether `members` has a voter. Voters that are being replaced do not count, since they will
// leave.
bool HasVoter(const Members& members) {
  return std::any_of(members.begin(), members.end(), [](const WantedMember& member) {
    return member.role == MemberRole::kVoter && member.replaced_by.empty();
  });
}

Result Add(WantedMember member, Members* members) {
  if (Find(member.node, members) != nullptr) return MemberRefused{Why::kIsMember};
  if (members->size() >= kMaxMembers) return MemberRefused{Why::kTooMany};
  members->insert(PlaceOf(member.node, members), std::move(member));
  return Done{};
}

Result Remove(std::string_view node, Members* members) {
  Members left = *members;
  left.erase(PlaceOf(node, &left));
  for (WantedMember& member : left) {
    if (member.replaced_by == node) member.replaced_by.clear();
  }
  if (!HasVoter(left)) return MemberRefused{Why::kLastVoter};
  *members = std::move(left);
  return Done{};
}

// Adds `change.by` as the successor of `change.node`, and of any node that `change.node` was itself
// replacing.
Result Replace(const ChangeMember& change, Members* members) {
  const MemberRole role = Find(change.node, members)->role;
  Result added = Add({change.by, role, change.peer_address, change.client_address, {}}, members);
  if (!std::holds_alternative<Done>(added)) return added;
  for (WantedMember& member : *members) {
    const bool leaves = member.node == change.node || member.replaced_by == change.node;
    if (leaves) member.replaced_by = change.by;
  }
  return added;
}

Result SetRole(std::string_view node, MemberRole role, Members* members) {
  Members changed = *members;
  Find(node, &changed)->role = role;
  if (role == MemberRole::kLearner && !HasVoter(changed)) return MemberRefused{Why::kLastVoter};
  *members = std::move(changed);
  return Done{};
}

Result ExecuteOn(const ChangeMember& change, Members* members) {
  using Kind = ChangeMember::Kind;
  if (change.kind != Kind::kAdd && Find(change.node, members) == nullptr) {
    return MemberRefused{Why::kNoMember};
  }
  switch (change.kind) {
    case Kind::kAdd:
      return Add({change.node, change.role, change.peer_address, change.client_address, {}},
                 members);
    case Kind::kRemove:
      return Remove(change.node, members);
    case Kind::kReplace:
      return Replace(change, members);
    case Kind::kPromote:
      return SetRole(change.node, MemberRole::kVoter, members);
    case Kind::kDemote:
      return SetRole(change.node, MemberRole::kLearner, members);
  }
  TM_ASSERT(false && "no such change");
  return Done{};
}

}  // namespace

Result Execute(LogIndex index, const ChangeMember& change, Membership* membership) {
  TM_ASSERT(index > membership->changed_at);
  if (change.of != 0 && change.of != membership->changed_at) {
    return MemberRefused{Why::kChangedSince};
  }
  Result result = ExecuteOn(change, &membership->members);
  if (std::holds_alternative<Done>(result)) membership->changed_at = index;
  return result;
}

void ForgetReplaced(const std::vector<WantedMember>& configured, Membership* membership) {
  const Membership in_force{0, configured};
  std::erase_if(membership->members, [&](const WantedMember& member) {
    return !member.replaced_by.empty() && in_force.Find(member.node) == nullptr &&
           in_force.Find(member.replaced_by) != nullptr;
  });
}

uint64_t HashMembership(const Membership& membership) {
  uint64_t state = HashStep(membership.changed_at, membership.members.size());
  for (const WantedMember& member : membership.members) {
    state = HashText(HashStep(state, static_cast<uint64_t>(member.role)), member.node);
    state = HashText(HashText(state, member.peer_address), member.client_address);
    state = HashText(state, member.replaced_by);
  }
  return HashFinish(state);
}

}  // namespace tidemark::kv
