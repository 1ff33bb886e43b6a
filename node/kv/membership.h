// Changes of the membership, as the state machine executes them.
#ifndef TIDEMARK_NODE_KV_MEMBERSHIP_H_
#define TIDEMARK_NODE_KV_MEMBERSHIP_H_

#include <cstdint>
#include <vector>

#include "protocol/command.h"
#include "protocol/membership.h"

namespace tidemark::kv {

// Executes `change`, which stands in the log at `index`. Returns Done, or MemberRefused if nothing
// was changed.
protocol::Result Execute(protocol::LogIndex index, const protocol::ChangeMember& change,
                         Membership* membership);

// The cluster has a configuration with these members now. Removes from `membership` those that were
// to leave when another one had taken their place, if that has happened.
void ForgetReplaced(const std::vector<WantedMember>& configured, Membership* membership);

// A hash of everything in `membership`.
uint64_t HashMembership(const Membership& membership);

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_MEMBERSHIP_H_
