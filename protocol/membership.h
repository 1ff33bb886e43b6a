// The target membership of a cluster. It is part of the state machine, and operators change it with
// commands. The leader then changes the Raft configuration step by step until it matches
// (docs/internals/consensus.md, membership).
#ifndef TIDEMARK_PROTOCOL_MEMBERSHIP_H_
#define TIDEMARK_PROTOCOL_MEMBERSHIP_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace tidemark {

// Only voters count in elections and for commitment. A learner receives the same entries
// (dissertation §4.2.1).
enum class MemberRole { kVoter, kLearner };

struct TargetMember {
  std::string node;
  MemberRole role = MemberRole::kVoter;
  // The member's addresses (HOST:PORT) for peers and for clients. Empty if unknown, or if nodes
  // have no addresses.
  std::string peer_address;
  std::string client_address;
  // If not empty, this member is removed as soon as the named node has replaced it.
  std::string replaced_by;
  bool operator==(const TargetMember&) const = default;
};

// The most members that a cluster may have, learners included.
inline constexpr size_t kMaxMembers = 100;

struct Membership {
  uint64_t changed_at = 0;            // the log index of the last accepted change or the founding
  std::vector<TargetMember> members;  // sorted by name, each once

  // Returns the member with this name, or null.
  const TargetMember* Find(std::string_view node) const {
    const auto it = std::ranges::lower_bound(members, node, {}, &TargetMember::node);
    return it == members.end() || it->node != node ? nullptr : &*it;
  }
  bool operator==(const Membership&) const = default;
};

}  // namespace tidemark

#endif  // TIDEMARK_PROTOCOL_MEMBERSHIP_H_
