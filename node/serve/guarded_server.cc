#include "node/serve/guarded_server.h"

#include <algorithm>

#include "node/kv/commands/command_bytes.h"

namespace tidemark::net {
namespace {

// The memory per tracked client, including its map node but not its stored write outcomes.
constexpr uint64_t kBytesPerClient = sizeof(kv::Writer) + 48;

// The size of the entries in memory that are committed, and not applied yet.
uint64_t BacklogBytes(const server::Server& server) {
  const raft::Log& log = server.raft().log();
  const Index applied_index = std::max(server.applied_index(), log.base().index);
  const Index commit_index = std::min(server.raft().commit_index(), log.last_index());
  return applied_index < commit_index ? log.BytesAfter(applied_index) - log.BytesAfter(commit_index)
                                      : 0;
}

}  // namespace

std::optional<MemoryGuard::Usage> MemoryUsageOf(const server::Server& server,
                                                uint64_t min_history_bytes) {
  if (!server.has_keys()) return std::nullopt;
  const raft::Raft& raft = server.raft();
  const kv::StateMachine& state = server.machine();
  const kv::WriterSet& clients = state.writers().clients();
  MemoryGuard::Usage usage{
      .data_bytes = state.data_bytes(),
      .memory = state.data().memory_use(),
      .max_data_bytes = state.max_data_bytes(),
      .has_applied_current_term = !raft.leader().empty() && server.applied_index() &&
                                  raft.log().TermAt(server.applied_index()) == raft.term(),
      .outcome_bytes = clients.bytes() + clients.size() * kBytesPerClient,
      .kept_read_bytes = clients.txn_read_bytes(),
      .max_kept_read_bytes = state.max_kept_read_bytes(),
      .evictable_outcome_bytes = clients.evictable_outcomes() * kv::kOutcomeOverheadBytes,
      .extra_history_bytes = server.max_change_history_bytes() - min_history_bytes,
      .is_taking_snapshot = state.is_snapshotting(),
      .backlog_bytes = BacklogBytes(server)};
  if (raft.HasFeatureLevel(
          raft::FeatureLevel(kv::RequiredLevel(protocol::Operation(protocol::LimitKeptReads{}))))) {
    usage.min_kept_read_bytes = MinKeptReadBytes(state.limits());
  }
  return usage;
}

void AddGuardInputs(const MemoryGuard& guard, const MemoryGuard::Usage& usage,
                    const server::Server& server, bool history_may_grow,
                    std::vector<server::Input>* inputs) {
  const bool needs_backpressure = guard.NeedsBackpressure(usage);
  if (needs_backpressure != server.raft().has_backpressure()) {
    inputs->insert(inputs->begin(), server::Backpressure{needs_backpressure});
  }
  if (!history_may_grow) return;
  const uint64_t current_limit = server.max_change_history_bytes();
  if (const auto bytes =
          guard.NewHistoryLimit(usage, current_limit - usage.extra_history_bytes, current_limit)) {
    inputs->emplace_back(server::ChangeHistoryLimit{*bytes});
  }
}

}  // namespace tidemark::net
