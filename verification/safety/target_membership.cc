#include "verification/safety/target_membership.h"

#include <algorithm>

#include "common/base/assert.h"

namespace tidemark::safety {

// The configuration that founds a cluster says who belongs to it. Any other one only shows how far
// the leader has come with what was asked for.
void WantedMembers::Configure(uint64_t index, const raft::ConfigurationEntry& entry) {
  const raft::Configuration& configuration = entry.configuration;
  const auto has = [&](const std::string& node) {
    return std::any_of(
        configuration.members.begin(), configuration.members.end(),
        [&](const raft::ConfiguredMember& member) { return member.node.id == node; });
  };
  if (!entry.stamp) {
    const std::map<std::string, Member> before = members_;
    for (const auto& [node, member] : before) {
      if (!member.replaced_by.empty() && has(member.replaced_by) && !has(node)) {
        members_.erase(node);
      }
    }
    return;
  }
  members_.clear();
  for (const raft::ConfiguredMember& member : configuration.members) {
    members_[member.node.id].votes = member.votes();
  }
  changed_at_ = index;
}

bool WantedMembers::Change(uint64_t index, const protocol::ChangeMember& change) {
  if (change.of != 0 && change.of != changed_at_) return false;
  const auto member = members_.find(change.node);
  const bool known = member != members_.end();
  if (known == (change.kind == protocol::ChangeMember::Kind::kAdd)) return false;
  const std::map<std::string, Member> before = members_;
  switch (change.kind) {
    case protocol::ChangeMember::Kind::kAdd:
      if (!Add(change.node, change.role == MemberRole::kVoter)) return false;
      break;
    case protocol::ChangeMember::Kind::kReplace:
      if (!Add(change.by, member->second.votes)) return false;
      for (auto& [node, other] : members_) {
        if (node == change.node || other.replaced_by == change.node) other.replaced_by = change.by;
      }
      break;
    case protocol::ChangeMember::Kind::kPromote:
      member->second.votes = true;
      break;
    case protocol::ChangeMember::Kind::kDemote:
      member->second.votes = false;
      break;
    case protocol::ChangeMember::Kind::kRemove:
      members_.erase(member);
      for (auto& [node, other] : members_) {
        if (other.replaced_by == change.node) other.replaced_by.clear();
      }
      break;
  }
  const bool takes = change.kind == protocol::ChangeMember::Kind::kDemote ||
                     change.kind == protocol::ChangeMember::Kind::kRemove;
  if (takes && !HasVoter()) {
    members_ = before;
    return false;
  }
  changed_at_ = index;
  return true;
}

bool WantedMembers::AgreeWith(const raft::Configuration& configuration) const {
  if (configuration.former || configuration.members.size() != members_.size()) return false;
  return std::all_of(configuration.members.begin(), configuration.members.end(),
                     [&](const raft::ConfiguredMember& member) {
                       const auto wanted = members_.find(member.node.id);
                       return wanted != members_.end() && wanted->second.votes == member.votes() &&
                              wanted->second.replaced_by.empty();
                     });
}

bool WantedMembers::Add(const std::string& node, bool votes) {
  TM_ASSERT(!node.empty());
  if (members_.size() == kMaxMembers) return false;
  return members_.emplace(node, Member{votes, {}}).second;
}

// Returns whether a voter is to stay.
bool WantedMembers::HasVoter() const {
  return std::any_of(members_.begin(), members_.end(), [&](const auto& member) {
    return member.second.votes && member.second.replaced_by.empty();
  });
}

}  // namespace tidemark::safety
