// Which nodes a cluster is to consist of, as the committed log says. It does not use
// node/kv/membership.h, and so can check it.
#ifndef TIDEMARK_VERIFICATION_SAFETY_TARGET_MEMBERSHIP_H_
#define TIDEMARK_VERIFICATION_SAFETY_TARGET_MEMBERSHIP_H_

#include <cstdint>
#include <map>
#include <string>

#include "node/raft/types.h"
#include "protocol/command.h"

namespace tidemark::safety {

class TargetMembership {
 public:
  struct Member {
    bool is_voter = true;
    std::string replaced_by;  // leaves when this one has taken its place; empty: stays
  };

  // Takes the configuration at `index`, which is committed.
  void ApplyConfiguration(uint64_t index, const raft::ConfigurationEntry& entry);
  // Takes the change at `index`. Returns false if it is refused and changes nothing.
  bool ApplyChange(uint64_t index, const protocol::ChangeMember& change);

  // By name.
  const std::map<std::string, Member>& members() const { return members_; }
  // The index of the last change that was not refused.
  uint64_t changed_at() const { return changed_at_; }
  // Returns whether the configuration has these members with these roles, and no change is under
  // way.
  bool Matches(const raft::Configuration& configuration) const;

 private:
  bool AddMember(const std::string& node, bool is_voter);
  bool HasVoter() const;

  std::map<std::string, Member> members_;
  uint64_t changed_at_ = 0;
};

}  // namespace tidemark::safety

#endif  // TIDEMARK_VERIFICATION_SAFETY_TARGET_MEMBERSHIP_H_
