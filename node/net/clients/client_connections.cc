#include "node/net/clients/client_connections.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/net/lingering_socket.h"

namespace tidemark::net {
namespace {

// The node knows a client by the number of its connection.
protocol::ClientRef RefOf(uint64_t connection, size_t request, bool in_session) {
  std::string client(sizeof connection, '\0');
  std::memcpy(client.data(), &connection, sizeof connection);
  return {std::move(client), static_cast<int64_t>(request), in_session};
}

uint64_t ConnectionOf(const protocol::ClientRef& ref) {
  uint64_t connection = 0;
  TM_ASSERT(ref.client.size() == sizeof connection);
  std::memcpy(&connection, ref.client.data(), sizeof connection);
  return connection;
}

}  // namespace

ClientConnections::ClientConnections(const IoContext& io, ThreadNumber thread,
                                     const ClientOptions& options, const SharedLimits* limits,
                                     Mailbox* core, ClientCounts* counts)
    : io_(io),
      thread_(thread),
      options_(options),
      limits_(limits),
      core_(core),
      counts_(counts),
      gateway_options_{.of_one_client = true},
      next_number_(thread.index) {
  TM_ASSERT(thread.index < thread.count);
}

size_t ClientConnections::ThreadOf(const protocol::ClientRef& client, size_t threads) {
  return ConnectionOf(client) % threads;
}

void ClientConnections::Add(int fd, std::unique_ptr<Transport> transport,
                            const Protocol& protocol) {
  Start({.owner = this, .fd = fd, .transport = std::move(transport)}, protocol);
}

// The oldest one gives way, so that clients that connect and send nothing cannot keep a probe out.
void ClientConnections::AddSpare(int fd, std::unique_ptr<Transport> transport,
                                 const Protocol& protocol) {
  if (spare_.size() >= kSpareConnections) {
    const std::shared_ptr<ServedConnection> oldest = spare_.front();
    oldest->Drop(TooManyConnections());
  }
  Start({.owner = this, .fd = fd, .transport = std::move(transport), .is_spare = true}, protocol);
}

protocol::Error ClientConnections::TooManyConnections() const {
  return {.code = protocol::ErrorCode::kUnavailable,
          .text = Concat(options_.node, " has as many connections as it accepts (",
                         options_.max_connections, "): ask another node, or try later"),
          .reason = protocol::Reason::kOverloaded,
          .retry_after_ms = 1'000};
}

void ClientConnections::Start(NewConnection accepted, const Protocol& protocol) {
  accepted.number = std::exchange(next_number_, next_number_ + thread_.count);
  const auto connection = protocol.serve(std::move(accepted));
  connections_.emplace(connection->number(), connection);
  if (connection->is_spare()) spare_.push_back(connection);
  connection->Start();
  if (finishing_) connection->Continue();  // another thread has accepted it a moment ago
}

void ClientConnections::SendReplies(std::vector<protocol::Reply> replies) {
  std::vector<std::shared_ptr<ServedConnection>> answered;
  replied_at_ = Now();
  for (protocol::Reply& reply : replies) {
    const auto found = connections_.find(ConnectionOf(reply.to));
    if (found == connections_.end()) continue;
    found->second->AddReply(std::move(reply));
    if (answered.empty() || answered.back() != found->second) answered.push_back(found->second);
  }
  std::sort(answered.begin(), answered.end());
  answered.erase(std::unique(answered.begin(), answered.end()), answered.end());
  for (const auto& connection : answered) connection->Continue();
}

std::vector<std::shared_ptr<ServedConnection>> ClientConnections::AllConnections() const {
  std::vector<std::shared_ptr<ServedConnection>> all;
  all.reserve(connections_.size());
  for (const auto& [number, connection] : connections_) all.push_back(connection);
  return all;
}

void ClientConnections::ResumeReading() {
  for (const auto& connection : AllConnections()) connection->ResumeReading();
}

void ClientConnections::CheckTimeouts() {
  const Time now = Now();
  for (const auto& connection : AllConnections()) connection->CheckTimeouts(now);
}

void ClientConnections::RecheckAccess() {
  for (const auto& connection : AllConnections()) connection->RecheckAccess();
}

void ClientConnections::Finish() {
  finishing_ = true;
  for (const auto& connection : AllConnections()) connection->Continue();
}

void ClientConnections::Abandon() {
  finishing_ = true;
  for (const auto& connection : AllConnections()) connection->Abandon();
}

const wire::GatewayOptions& ClientConnections::gateway_options() {
  gateway_options_.max_line_bytes = limits_->max_line_bytes();
  return gateway_options_;
}

void ClientConnections::AddRequest(uint64_t connection, size_t number, size_t bytes,
                                   protocol::ClientRequest&& request) {
  request.from = RefOf(connection, number, request.from.in_session);
  const auto* const changes = std::get_if<protocol::ChangesRequest>(&request.body);
  if (changes != nullptr && changes->max_wait > Duration() && connections_.contains(connection))
    watching_.insert(connection);
  requests_.emplace_back(std::move(request));
  request_bytes_ += bytes;
}

void ClientConnections::SubmitRequests() {
  // Put may take over the buffer of `requests_`. So reserve a new buffer afterwards, to avoid
  // repeated reallocation while the next batch of requests is collected.
  const size_t usual = std::min<size_t>(requests_.size(), 64);
  core_->Put(&requests_, std::exchange(request_bytes_, 0));
  requests_.reserve(usual);
}

void ClientConnections::ClientLeft(uint64_t connection, bool may_read) {
  if (!watching_.contains(connection)) return;
  if (!may_read) watching_.erase(connection);
  requests_.emplace_back(server::ClientLeft{RefOf(connection, 0, false).client, may_read});
  SubmitRequests();
}

void ClientConnections::Log(logging::Level level, std::string text, std::string kind) {
  core_->Put(LogMessage{{level, std::move(text)}, std::move(kind)});
}

void ClientConnections::UpdateBufferedBytes(ServedConnection* connection) {
  if (!connection->open()) return;
  CountBufferedBytes(connection, connection->buffered_bytes());
  // Some thread has more than its share then. If it is another one, that thread sees it within a
  // second.
  const bool too_much = counts_->buffered_bytes > options_.max_buffered_bytes;
  if (too_much && buffered_bytes_ > options_.max_buffered_bytes / thread_.count) {
    DisconnectTheLargest();
  }
}

void ClientConnections::CountBufferedBytes(ServedConnection* connection, size_t now) {
  const size_t before = std::exchange(*connection->counted_bytes(), now);
  if (now == before) return;
  buffered_bytes_ = buffered_bytes_ - before + now;
  counts_->buffered_bytes += now - before;  // which may wrap around
}

void ClientConnections::DisconnectTheLargest() {
  const auto largest =
      std::max_element(connections_.begin(), connections_.end(), [](const auto& a, const auto& b) {
        return a.second->buffered_bytes() < b.second->buffered_bytes();
      });
  TM_ASSERT(largest != connections_.end());
  const std::shared_ptr<ServedConnection> connection = largest->second;
  protocol::Error error;
  error.code = protocol::ErrorCode::kUnavailable;
  error.text = Concat("the clients of ", options_.node, " leave too many answers unread and too ",
                      "many lines unfinished, and of those that share a thread this one the most: ",
                      connection->buffered_bytes(), " bytes");
  error.reason = protocol::Reason::kOverloaded;
  error.retry_after_ms = 1'000;
  connection->Drop(error);
}

void ClientConnections::Linger(int fd, bool still_writes) {
  ++counts_->lingering;
  CloseWhenDelivered(
      io_.loop, fd, [counts = counts_] { --counts->lingering; }, still_writes);
}

void ClientConnections::Remove(ServedConnection* connection) {
  CountBufferedBytes(connection, 0);
  ClientLeft(connection->number(), /*may_read=*/false);
  if (connection->is_spare()) {
    std::erase_if(spare_, [connection](const auto& one) { return one.get() == connection; });
  } else {
    --counts_->connections;
  }
  const size_t removed = connections_.erase(connection->number());
  TM_ASSERT(removed == 1);
}

}  // namespace tidemark::net
