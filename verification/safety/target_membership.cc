#include "verification/safety/target_membership.h"

#include <algorithm>

#include "common/base/assert.h"

namespace tidemark::safety {

// The configuration that founds a cluster says who belongs to it. Any other one only shows how far
// the leader has come with what was asked for.
void TargetMembership::ApplyConfiguration(uint64_t index, const raft::ConfigurationEntry& entry) {
  const raft::Configuration& configuration = entry.configuration;
  const auto is_configured = [&](const std::string& node) {
    return std::ranges::any_of(configuration.members, [&](const raft::ConfiguredMember& member) {
      return member.node.id == node;
    });
  };
  if (!entry.stamp) {
    const std::map<std::string, Member> previous_members = members_;
    for (const auto& [node, member] : previous_members) {
      if (!member.replaced_by.empty() && is_configured(member.replaced_by) &&
          !is_configured(node)) {
        members_.erase(node);
      }
    }
    return;
  }
  members_.clear();
  for (const raft::ConfiguredMember& member : configuration.members) {
    members_[member.node.id].is_voter = member.is_voter();
  }
  changed_at_ = index;
}

bool TargetMembership::ApplyChange(uint64_t index, const protocol::ChangeMember& change) {
  if (change.if_changed_at != 0 && change.if_changed_at != changed_at_) return false;
  const auto member = members_.find(change.node);
  const bool is_member = member != members_.end();
  if (is_member == (change.kind == protocol::ChangeMember::Kind::kAdd)) return false;
  const std::map<std::string, Member> previous_members = members_;
  switch (change.kind) {
    case protocol::ChangeMember::Kind::kAdd:
      if (!AddMember(change.node, change.role == MemberRole::kVoter)) return false;
      break;
    case protocol::ChangeMember::Kind::kReplace:
      if (!AddMember(change.replacement, member->second.is_voter)) return false;
      for (auto& [node, other] : members_) {
        if (node == change.node || other.replaced_by == change.node) {
          other.replaced_by = change.replacement;
        }
      }
      break;
    case protocol::ChangeMember::Kind::kPromote:
      member->second.is_voter = true;
      break;
    case protocol::ChangeMember::Kind::kDemote:
      member->second.is_voter = false;
      break;
    case protocol::ChangeMember::Kind::kRemove:
      members_.erase(member);
      for (auto& [node, other] : members_) {
        if (other.replaced_by == change.node) other.replaced_by.clear();
      }
      break;
  }
  const bool removes_vote = change.kind == protocol::ChangeMember::Kind::kDemote ||
                            change.kind == protocol::ChangeMember::Kind::kRemove;
  if (removes_vote && !HasVoter()) {
    members_ = previous_members;
    return false;
  }
  changed_at_ = index;
  return true;
}

bool TargetMembership::Matches(const raft::Configuration& configuration) const {
  if (configuration.former || configuration.members.size() != members_.size()) return false;
  return std::ranges::all_of(configuration.members, [&](const raft::ConfiguredMember& member) {
    const auto target = members_.find(member.node.id);
    return target != members_.end() && target->second.is_voter == member.is_voter() &&
           target->second.replaced_by.empty();
  });
}

bool TargetMembership::AddMember(const std::string& node, bool is_voter) {
  TM_ASSERT(!node.empty());
  if (members_.size() == kMaxMembers) return false;
  return members_.emplace(node, Member{is_voter, {}}).second;
}

// Returns whether a voter is to stay.
bool TargetMembership::HasVoter() const {
  return std::ranges::any_of(members_, [&](const auto& member) {
    return member.second.is_voter && member.second.replaced_by.empty();
  });
}

}  // namespace tidemark::safety
