#include "node/net/serve/guarded_server.h"

#include <algorithm>

#include "node/kv/commands/command_bytes.h"

namespace tidemark::net {
namespace {

// The memory per tracked client, including its map node but not its stored write outcomes.
constexpr uint64_t kBytesOfClient = sizeof(kv::Writer) + 48;

// The size of the entries in memory that are committed, and not applied yet.
uint64_t BacklogBytes(const server::Server& server) {
  const raft::Log& log = server.raft().log();
  const Index first = std::max(server.applied(), log.base().index);
  const Index last = std::min(server.raft().commit_index(), log.last_index());
  return first < last ? log.BytesAfter(first) - log.BytesAfter(last) : 0;
}

}  // namespace

std::optional<MemoryGuard::Usage> UsageOf(const server::Server& server,
                                          uint64_t least_history_bytes) {
  if (!server.has_keys()) return std::nullopt;
  const raft::Raft& raft = server.raft();
  const kv::StateMachine& state = server.machine();
  const kv::WriterSet& clients = state.writers().clients();
  MemoryGuard::Usage usage{.data_bytes = state.data_bytes(),
                           .memory = state.data().memory(),
                           .max_data_bytes = state.max_data_bytes(),
                           .is_current = !raft.leader().empty() && server.applied() &&
                                         raft.log().TermAt(server.applied()) == raft.term(),
                           .outcome_bytes = clients.bytes() + clients.size() * kBytesOfClient,
                           .kept_read_bytes = clients.read_bytes(),
                           .max_kept_read_bytes = state.max_kept_read_bytes(),
                           .surplus_outcome_bytes = clients.surplus() * kv::kOutcomeBytes,
                           .extra_history_bytes = server.max_history_bytes() - least_history_bytes,
                           .takes_snapshot = state.copying(),
                           .backlog_bytes = BacklogBytes(server)};
  if (raft.Allows(raft::Level(kv::LevelOf(protocol::Operation(protocol::LimitKeptReads{})))))
    usage.kept_read_floor = KeptReadFloor(state.limits());
  return usage;
}

void AddGuardInputs(const MemoryGuard& guard, const MemoryGuard::Usage& usage,
                    const server::Server& server, bool history_grows,
                    std::vector<server::Input>* inputs) {
  const bool backpressure = guard.NeedsBackpressure(usage);
  if (backpressure != server.raft().has_backpressure()) {
    inputs->insert(inputs->begin(), server::Backpressure{backpressure});
  }
  if (!history_grows) return;
  const uint64_t present = server.max_history_bytes();
  if (const auto bytes = guard.HistoryBytes(usage, present - usage.extra_history_bytes, present)) {
    inputs->emplace_back(server::HistorySize{*bytes});
  }
}

}  // namespace tidemark::net
