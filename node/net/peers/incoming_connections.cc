#include "node/net/peers/incoming_connections.h"

#include <unistd.h>

#include <utility>

#include "common/base/assert.h"
#include "common/net/clock.h"

namespace tidemark::net {

void LogTooManyIncoming(const PeerContext& context) {
  context.Log(logging::Level::kWarning,
              "refused a connection to the port for nodes: there are too many. Find out who else "
              "connects there",
              "too many peers");
}

void IncomingConnections::Add(int fd) {
  if (*open_count_ >= context_->options.max_incoming_connections && !CloseOldestWithoutHello()) {
    close(fd);
    return LogTooManyIncoming(*context_);
  }
  ++*open_count_;
  StartConnection(fd, context_->accept_transport(fd), "");
}

void IncomingConnections::StartConnection(int fd, std::unique_ptr<Transport> transport,
                                          std::string initial_bytes) {
  auto connection = std::make_shared<IncomingConnection>(
      io_, context_, this, fd, std::move(transport), std::move(initial_bytes));
  connections_.emplace(connection.get(), connection);
  connection->Start();
}

void IncomingConnections::MoveToUrgentThread(IncomingConnection* connection,
                                             Connection::Released socket,
                                             std::string initial_bytes) {
  TM_ASSERT(urgent_connections_ != nullptr);
  connections_.erase(connection);
  urgent_connections_->loop()->Post(
      [urgent = urgent_connections_, initial_bytes = std::move(initial_bytes),
       socket = std::make_shared<Connection::Released>(std::move(socket))] {
        urgent->StartConnection(socket->fd, std::move(socket->transport), initial_bytes);
      });
}

void IncomingConnections::Remove(IncomingConnection* connection) {
  const size_t removed = connections_.erase(connection);
  TM_ASSERT(removed == 1);
  --*open_count_;
}

bool IncomingConnections::CloseOldestWithoutHello() {
  std::shared_ptr<IncomingConnection> oldest;
  for (const auto& [address, connection] : connections_) {
    if (connection->has_received_hello()) continue;
    if (oldest == nullptr || connection->opened_at() < oldest->opened_at()) oldest = connection;
  }
  if (oldest == nullptr) return false;
  oldest->Close("there are too many connections to the port for nodes, and it has not said hello");
  return true;
}

std::vector<std::shared_ptr<IncomingConnection>> IncomingConnections::AllConnections() const {
  std::vector<std::shared_ptr<IncomingConnection>> all;
  for (const auto& [address, connection] : connections_) all.push_back(connection);
  return all;
}

void IncomingConnections::ResumeReading() {
  for (const auto& connection : AllConnections()) connection->ResumeReading();
}

void IncomingConnections::RecheckCertificates() {
  for (const auto& connection : AllConnections()) connection->RecheckCertificate();
}

void IncomingConnections::CheckTimeouts() {
  const Time now = Now();
  for (const auto& connection : AllConnections()) connection->CheckTimeouts(now);
}

}  // namespace tidemark::net
