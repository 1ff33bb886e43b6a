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

protocol::Error ClientConnections::TooManyConnections() const {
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
  return *connection->active_at() + 2 <= second_ && !connection->has_open_request() &&
         connection->buffered_bytes() == 0;
}

// Only HTTP connections qualify, because HTTP clients expect servers to close idle connections,
// whereas line-protocol clients do not.
bool ClientConnections::IsIdleHttp(ServedConnection* connection) const {
  return connection->port() != ClientPortKind::kLines && !connection->is_spare() &&
         connection->handshake_done() && IsIdle(connection);
}

EvictionRank ClientConnections::RankOf(ServedConnection* connection) const {
  if (connection->is_watcher()) return EvictionRank::kWatcher;
  if (IsIdleHttp(connection)) return EvictionRank::kIdleHttp;
  if (IsIdle(connection)) return EvictionRank::kIdle;
  const bool is_busy = connection->has_open_request() || connection->buffered_bytes() > 0;
  return is_busy ? EvictionRank::kOpenRequest : EvictionRank::kBetweenRequests;
}

// Closes an idle connection. If there are enough file descriptors, the socket stays open briefly,
// in case the client is just sending a request.
void ClientConnections::CloseIdle(ServedConnection* connection) {
  const bool lingers =
      counts_->sockets() <= options_.max_connections + options_.max_replaced_sockets() / 4;
  lingers ? connection->DropIdle(TooManyConnections()) : connection->Drop(TooManyConnections());
}

bool ClientConnections::CloseIdlest() {
  std::shared_ptr<ServedConnection> idlest;
  for (const auto& [number, connection] : connections_) {
    if (RankOf(connection.get()) != EvictionRank::kIdleHttp) continue;
    if (idlest == nullptr || *connection->active_at() < *idlest->active_at()) idlest = connection;
  }
  if (idlest != nullptr) CloseIdle(idlest.get());
  return idlest != nullptr;
}

std::vector<std::shared_ptr<ServedConnection>> ClientConnections::Spares(ClientPortKind port,
                                                                         Slot slot) const {
  std::vector<std::shared_ptr<ServedConnection>> found;
  for (const auto& one : spare_) {
    if (one->port() == port && one->slot() == slot) found.push_back(one);
  }
  return found;
}

// Adds a connection beyond the limit. If there are too many of those, first closes one that is not
// being served yet. Prefers an idle one, so that silent clients block nobody, and then the one that
// has made the least progress.
void ClientConnections::AddSpare(int fd, std::unique_ptr<Transport> transport,
                                 const Protocol& protocol) {
  const auto pending = Spares(protocol.port, Slot::kPendingSpare);
  const size_t admitted = Spares(protocol.port, Slot::kAdmittedSpare).size();
  if (pending.size() + admitted >= kPendingSpares + options_.max_admitted_spares()) {
    const auto cheapest = std::ranges::min(pending, {}, [this](const auto& one) {
      return std::tuple(!IsIdle(one.get()), one->started(), one->handshake_done(),
                        one->has_open_request());
    });
    cheapest->Drop(TooManyConnections());
  }
  Start({.owner = this, .fd = fd, .transport = std::move(transport), .slot = Slot::kPendingSpare},
        protocol);
}

bool ClientConnections::Admit(ServedConnection* connection, AdmissionClass request) {
  if (!connection->is_spare() || TakeRegularSlot(connection)) return true;
  switch (request) {
    case AdmissionClass::kWatch:  // watchers would occupy all spare slots forever
      return false;
    case AdmissionClass::kMonitoring:  // a busy node must not look dead
      return true;
    case AdmissionClass::kReadiness:
      // Fail the readiness probe, so that a load balancer prefers another node. There are two
      // exceptions: the limit is due to low memory, which hits all nodes at once, or some
      // connections are only held by HTTP watchers between polls.
      if (connection_limit() == options_.max_connections && counts_->idle_pollers == 0)
        return false;
      break;
    case AdmissionClass::kOrdinary:
      break;
  }
  return connection->slot() == Slot::kAdmittedSpare || TakeSpareSlot(connection);
}

bool ClientConnections::TakeRegularSlot(ServedConnection* connection) {
  if (counts_->connections >= connection_limit() || counts_->sockets() >= options_.max_connections)
    return false;
  ++counts_->connections;
  --counts_->spare;
  connection->set_slot(Slot::kRegular);
  std::erase_if(spare_, [connection](const auto& one) { return one.get() == connection; });
  return true;
}

// Gives a connection beyond the limit one of the extra slots. If all are taken, closes the newest
// idle connection in them. An active one is kept, because its client would reconnect and displace
// another.
bool ClientConnections::TakeSpareSlot(ServedConnection* connection) {
  auto admitted = Spares(connection->port(), Slot::kAdmittedSpare);
  if (admitted.size() >= options_.max_admitted_spares()) {
    std::erase_if(admitted, [this](const auto& one) { return !IsIdle(one.get()); });
    if (admitted.empty()) return false;
    admitted.back()->Drop(TooManyConnections());
  }
  connection->set_slot(Slot::kAdmittedSpare);
  return true;
}

// Among connections of equal EvictionRank, closes the newest first: connections opened together
// share memory pages, which the allocator can then release.
void ClientConnections::CloseSurplus(size_t limit, EvictionRank last) {
  std::vector<std::pair<EvictionRank, std::shared_ptr<ServedConnection>>> order;
  for (const auto& [number, connection] : connections_) {
    const EvictionRank rank = RankOf(connection.get());
    if (!connection->is_spare() && rank <= last) order.emplace_back(rank, connection);
  }
  std::ranges::sort(order, {}, [](const auto& one) {
    return std::pair(one.first, UINT64_MAX - one.second->number());
  });
  for (auto& [rank, connection] : order) {
    if (limit == options_.max_connections || counts_->connections <= limit) return;
    const bool may_send = rank != EvictionRank::kWatcher && rank != EvictionRank::kOpenRequest;
    may_send ? CloseIdle(connection.get()) : connection->Drop(TooManyConnections());
    connection.reset();
  }
}

}  // namespace tidemark::net
