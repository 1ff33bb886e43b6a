// Executes membership changes in the state machine.
#ifndef TIDEMARK_NODE_KV_MEMBERSHIP_H_
#define TIDEMARK_NODE_KV_MEMBERSHIP_H_

#include <cstdint>
#include <vector>

#include "protocol/command.h"
#include "protocol/membership.h"

namespace tidemark::kv {

// Executes `change`, the log entry at `index`. Returns Done, or returns MemberRefused and changes
// nothing.
protocol::CommandResult ApplyMemberChange(protocol::LogIndex index,
                                          const protocol::ChangeMember& change,
                                          Membership* membership);

// Removes from `membership` each node whose replacement is complete: the Raft configuration
// `raft_members` contains its successor, and no longer the node itself.
void RemoveReplacedMembers(const std::vector<TargetMember>& raft_members, Membership* membership);

uint64_t HashMembership(const Membership& membership);

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_MEMBERSHIP_H_
