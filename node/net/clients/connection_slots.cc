// Decides which connections are served and which are closed when there are too many
// (docs/limits.md).
#include <algorithm>
#include <memory>
#include <tuple>
#include <utility>
#include <vector>

#include "common/base/concat.h"
#include "node/net/clients/client_connections.h"

namespace tidemark::net {

protocol::Error ClientConnections::TooManyConnectionsError() const {
  const size_t limit = connection_limit();
  return {.code = protocol::ErrorCode::kUnavailable,
          .text = Concat(options_.node, " has as many connections as it accepts (", limit,
                         limit < options_.max_connections ? ", for lack of memory" : "",
                         "): ask another node, or try later"),
          .reason = protocol::Reason::kOverloaded,
          .retry_after_ms = 1'000};
}

// A connection is idle only after a whole second without activity, so that a pause between a busy
// client's requests does not count.
bool ClientConnections::IsIdle(ServedConnection* connection) const {
  return *connection->mutable_last_active_s() + 2 <= elapsed_seconds_ &&
         !connection->has_pending_request() && connection->buffered_bytes() == 0;
}

// Only HTTP connections qualify, because HTTP clients expect servers to close idle connections,
// whereas line-protocol clients do not.
bool ClientConnections::IsIdleHttp(ServedConnection* connection) const {
  return connection->port_kind() != ClientPortKind::kLines && !connection->is_spare() &&
         connection->handshake_done() && IsIdle(connection);
}

EvictionRank ClientConnections::EvictionRankOf(ServedConnection* connection) const {
  if (connection->is_watcher()) return EvictionRank::kWatcher;
  if (IsIdleHttp(connection)) return EvictionRank::kIdleHttp;
  if (IsIdle(connection)) return EvictionRank::kIdle;
  const bool is_busy = connection->has_pending_request() || connection->buffered_bytes() > 0;
  return is_busy ? EvictionRank::kPendingRequest : EvictionRank::kBetweenRequests;
}

// Closes an idle connection. If there are enough file descriptors, the socket stays open briefly,
// in case the client is just sending a request.
void ClientConnections::CloseIdle(ServedConnection* connection) {
  const bool should_linger =
      counters_->socket_count() <= options_.max_connections + options_.max_replaced_sockets() / 4;
  should_linger ? connection->DropIdle(TooManyConnectionsError())
                : connection->Drop(TooManyConnectionsError());
}

bool ClientConnections::CloseLongestIdle() {
  std::shared_ptr<ServedConnection> longest_idle;
  for (const auto& [id, connection] : connections_) {
    if (EvictionRankOf(connection.get()) != EvictionRank::kIdleHttp) continue;
    if (longest_idle == nullptr ||
        *connection->mutable_last_active_s() < *longest_idle->mutable_last_active_s()) {
      longest_idle = connection;
    }
  }
  if (longest_idle != nullptr) CloseIdle(longest_idle.get());
  return longest_idle != nullptr;
}

std::vector<std::shared_ptr<ServedConnection>> ClientConnections::SpareConnections(
    ClientPortKind port, ConnectionSlot slot) const {
  std::vector<std::shared_ptr<ServedConnection>> matching;
  for (const auto& spare : spare_connections_) {
    if (spare->port_kind() == port && spare->slot() == slot) matching.push_back(spare);
  }
  return matching;
}

// Adds a connection beyond the limit. If there are too many of those, first closes one that is not
// being served yet. Prefers an idle one, so that silent clients block nobody, and then the one that
// has made the least progress.
void ClientConnections::AddSpare(int fd, std::unique_ptr<Transport> transport,
                                 const Protocol& protocol) {
  const auto pending_spares = SpareConnections(protocol.port_kind, ConnectionSlot::kPendingSpare);
  const size_t admitted_count =
      SpareConnections(protocol.port_kind, ConnectionSlot::kAdmittedSpare).size();
  if (pending_spares.size() + admitted_count >=
      kMaxPendingSpares + options_.max_admitted_spares()) {
    const auto victim = std::ranges::min(pending_spares, {}, [this](const auto& spare) {
      return std::tuple(!IsIdle(spare.get()), spare->started(), spare->handshake_done(),
                        spare->has_pending_request());
    });
    victim->Drop(TooManyConnectionsError());
  }
  StartConnection({.owner = this,
                   .fd = fd,
                   .transport = std::move(transport),
                   .slot = ConnectionSlot::kPendingSpare},
                  protocol);
}

bool ClientConnections::AdmitRequest(ServedConnection* connection, AdmissionClass admission_class) {
  if (!connection->is_spare() || TryClaimRegularSlot(connection)) return true;
  switch (admission_class) {
    case AdmissionClass::kWatch:  // watchers would occupy all spare slots forever
      return false;
    case AdmissionClass::kMonitoring:  // a busy node must not look dead
      return true;
    case AdmissionClass::kReadiness:
      // Fail the readiness probe, so that a load balancer prefers another node. There are two
      // exceptions: the limit is due to low memory, which hits all nodes at once, or some
      // connections are only held by HTTP watchers between polls.
      if (connection_limit() == options_.max_connections && counters_->clients_between_polls == 0) {
        return false;
      }
      break;
    case AdmissionClass::kOrdinary:
      break;
  }
  return connection->slot() == ConnectionSlot::kAdmittedSpare || TryClaimSpareSlot(connection);
}

bool ClientConnections::TryClaimRegularSlot(ServedConnection* connection) {
  if (counters_->connections >= connection_limit() ||
      counters_->socket_count() >= options_.max_connections) {
    return false;
  }
  ++counters_->connections;
  --counters_->spare_connections;
  connection->set_slot(ConnectionSlot::kRegular);
  std::erase_if(spare_connections_,
                [connection](const auto& spare) { return spare.get() == connection; });
  return true;
}

// Gives a connection beyond the limit one of the extra slots. If all are taken, closes the newest
// idle connection in them. An active one is kept, because its client would reconnect and displace
// another.
bool ClientConnections::TryClaimSpareSlot(ServedConnection* connection) {
  auto admitted_spares = SpareConnections(connection->port_kind(), ConnectionSlot::kAdmittedSpare);
  if (admitted_spares.size() >= options_.max_admitted_spares()) {
    std::erase_if(admitted_spares, [this](const auto& spare) { return !IsIdle(spare.get()); });
    if (admitted_spares.empty()) return false;
    admitted_spares.back()->Drop(TooManyConnectionsError());
  }
  connection->set_slot(ConnectionSlot::kAdmittedSpare);
  return true;
}

// Among connections of equal EvictionRank, closes the newest first: connections opened together
// share memory pages, which the allocator can then release.
void ClientConnections::CloseOverLimit(size_t limit, EvictionRank max_rank) {
  std::vector<std::pair<EvictionRank, std::shared_ptr<ServedConnection>>> candidates;
  for (const auto& [id, connection] : connections_) {
    const EvictionRank rank = EvictionRankOf(connection.get());
    if (!connection->is_spare() && rank <= max_rank) candidates.emplace_back(rank, connection);
  }
  std::ranges::sort(candidates, {}, [](const auto& ranked) {
    return std::pair(ranked.first, UINT64_MAX - ranked.second->connection_id());
  });
  for (auto& [rank, connection] : candidates) {
    if (limit == options_.max_connections || counters_->connections <= limit) return;
    const bool client_may_send =
        rank != EvictionRank::kWatcher && rank != EvictionRank::kPendingRequest;
    client_may_send ? CloseIdle(connection.get()) : connection->Drop(TooManyConnectionsError());
    connection.reset();
  }
}

}  // namespace tidemark::net
