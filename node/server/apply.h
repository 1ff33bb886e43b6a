// Applies log entries to the state machine: committed entries, and entries that a session token
// proves to be committed.
#ifndef TIDEMARK_NODE_SERVER_APPLY_H_
#define TIDEMARK_NODE_SERVER_APPLY_H_

#include <cstddef>
#include <optional>

#include "absl/functional/function_ref.h"
#include "node/kv/state_machine.h"
#include "node/raft/log.h"
#include "node/raft/term_hashes.h"
#include "node/raft/types.h"
#include "protocol/command.h"

namespace tidemark::server {

// A command that was applied, and its result.
struct AppliedCommand {
  const raft::Payload* payload = nullptr;  // the encoded command, in its entry
  protocol::Command command;
  protocol::ApplyResult apply_result;
};

// Applies `entry` to `machine`, which must have applied all entries before it. `prev_term` is the
// term of the entry before it, zero for the first one. Returns nullopt if the entry is not a
// command.
std::optional<AppliedCommand> ApplyEntry(const raft::Entry& entry, Term prev_term,
                                         kv::StateMachine* machine);
// Calls ApplyEntry for the entry at `index` of `log`.
std::optional<AppliedCommand> ApplyLogEntryAt(const raft::Log& log, Index index,
                                              kv::StateMachine* machine);

// The maximum number of log entries whose keys PrefetchKeys loads into the CPU cache in one call.
// In a large state, cache misses would otherwise take a third of the time.
inline constexpr size_t kPrefetchBatchSize = 32;
void PrefetchKeys(const kv::StateMachine& machine, size_t count,
                  absl::FunctionRef<const raft::Entry*(size_t)> entry_at);

// Returns the history hashes of the terms that `state` has applied; empty if `state` is null.
raft::TermHashes TermHashesOf(const kv::StateMachine* state);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_APPLY_H_
