// Which of an I/O thread's connections give way when there are too many.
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

// Nothing has happened for a whole second, so this is no pause between the requests of a busy
// client.
bool ClientConnections::IsIdle(ServedConnection* connection) const {
  return *connection->active_at() + 2 <= second_ && !connection->has_open_request() &&
         connection->buffered_bytes() == 0;
}

// Clients of HTTP expect that a server closes idle connections. Those of the line protocol do not.
bool ClientConnections::GivesWay(ServedConnection* connection) const {
  return connection->port() != ClientPortKind::kLines && !connection->is_spare() &&
         connection->handshake_done() && IsIdle(connection);
}

// The socket waits for a late request only while there are descriptors for that.
void ClientConnections::CloseIdle(ServedConnection* connection) {
  const bool lingers =
      counts_->sockets() <= options_.max_connections + options_.max_replaced_sockets() / 4;
  lingers ? connection->DropIdle(TooManyConnections()) : connection->Drop(TooManyConnections());
}

bool ClientConnections::CloseIdlest() {
  std::shared_ptr<ServedConnection> idlest;
  for (const auto& [number, connection] : connections_) {
    if (!GivesWay(connection.get())) continue;
    if (idlest == nullptr || *connection->active_at() < *idlest->active_at()) idlest = connection;
  }
  if (idlest != nullptr) CloseIdle(idlest.get());
  return idlest != nullptr;
}

// The connection on which the least work is lost gives way, and the oldest among equals. So clients
// that connect and send nothing cannot keep a probe out. A request that may be a write is never cut
// off. An active client of the line protocol stays too, or it would come back and displace the
// next.
bool ClientConnections::AddSpare(int fd, std::unique_ptr<Transport> transport,
                                 const Protocol& protocol, Slot slot) {
  std::vector<std::shared_ptr<ServedConnection>> of_port;
  for (const auto& one : spare_) {
    if (one->port() == protocol.port && one->slot() == slot) of_port.push_back(one);
  }
  if (of_port.size() >= kSpareConnections) {
    const auto cheapest = std::ranges::min(of_port, {}, [this](const auto& one) {
      return std::tuple(one->started(), one->handshake_done(), !IsIdle(one.get()),
                        one->has_open_request());
    });
    const bool is_active = cheapest->handshake_done() && !IsIdle(cheapest.get());
    const bool stays =
        protocol.port == ClientPortKind::kLines ? is_active : cheapest->has_open_request();
    if (slot == Slot::kSpare && stays) return false;
    cheapest->Drop(TooManyConnections());
  }
  Start({.owner = this, .fd = fd, .transport = std::move(transport), .slot = slot}, protocol);
  return true;
}

bool ClientConnections::MakeRegular(ServedConnection* connection) {
  if (counts_->connections >= connection_limit() || counts_->sockets() >= options_.max_connections)
    return false;
  ++counts_->connections;
  --counts_->spare;
  connection->MakeRegular();
  std::erase_if(spare_, [connection](const auto& one) { return one.get() == connection; });
  return true;
}

void ClientConnections::FitIntoMemory() {
  CloseSurplus();
  while (BuffersExceed(options_.max_buffered_bytes)) DisconnectTheLargest();
}

// Idle connections go first, then watchers, which resume where they were. Among equals the newest
// goes first: connections that came together share pages, which the allocator can then return.
void ClientConnections::CloseSurplus() {
  const size_t limit = connection_limit();
  size_t own = connections_.size() - spare_.size();
  const auto has_surplus = [&] {
    return limit < options_.max_connections && counts_->connections > limit &&
           own > limit / thread_.count;
  };
  if (!has_surplus()) return;
  std::vector<std::tuple<bool, bool, uint64_t>> order;  // the last one goes first
  for (const auto& [number, connection] : connections_) {
    if (connection->is_spare()) continue;
    order.emplace_back(IsIdle(connection.get()), watching_.contains(number), number);
  }
  std::ranges::make_heap(order);
  for (; !order.empty() && has_surplus(); --own) {
    std::ranges::pop_heap(order);
    const auto [is_idle, watches, number] = order.back();
    order.pop_back();
    const auto found = connections_.find(number);
    if (found == connections_.end()) continue;
    const std::shared_ptr<ServedConnection> connection = found->second;
    is_idle ? CloseIdle(connection.get()) : connection->Drop(TooManyConnections());
  }
}

}  // namespace tidemark::net
