// What clients and operators of an explored cluster ask for, as commands for its state machine. One
// writer has the ids of all of them. So a command that is proposed again has no second effect, as
// in a real cluster.
#ifndef TIDEMARK_VERIFICATION_EXPLORE_COMMANDS_H_
#define TIDEMARK_VERIFICATION_EXPLORE_COMMANDS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "node/raft/log.h"
#include "node/raft/types.h"
#include "protocol/command.h"
#include "protocol/membership.h"
#include "verification/safety/target_membership.h"

namespace tidemark::explore {

// Registers the writer. Where members change, this is the entry after the bootstrap's.
raft::Payload RegistrationCommand();
raft::Payload WriteCommand(uint64_t number);
// The request with this number, which operators may repeat.
raft::Payload ChangeCommand(size_t number, const protocol::ChangeMember& change);

// Reads "add:n4", "remove:n3", "replace:n3:n4", "promote:n4" or "demote:n3"; nullopt if it is
// something else.
std::optional<protocol::ChangeMember> ParseChange(std::string_view text);
// Returns, for example, "replace n3 by n4".
std::string TextOf(const protocol::ChangeMember& change);

// The membership in the state of a node that has applied `log` up to `commit_index`.
Membership MembershipIn(const raft::Log& log, Index commit_index);
// What operators have asked for according to the same entries, without the product's own code.
safety::TargetMembership TargetMembershipIn(const raft::Log& log, Index commit_index);

}  // namespace tidemark::explore

#endif  // TIDEMARK_VERIFICATION_EXPLORE_COMMANDS_H_
