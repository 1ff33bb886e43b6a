#include "node/net/clients/client_connections.h"

#include <algorithm>
#include <cstring>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/net/lingering_socket.h"
#include "node/server/sizes.h"

namespace tidemark::net {
namespace {

// The staleness bound of a request for changes that names none. Without a bound, a node that is cut
// off from its leader would tell a watcher that nothing has changed.
constexpr Duration kDefaultWatchStaleness = Duration::Millis(5'000);

// Requests and replies up to this size are served however full the buffers are, so that health
// probes work.
constexpr size_t kAlwaysServedBytes = 1'024;
constexpr int kMaxSecondsOfRefusals = 5;

// Builds the ClientRef for the server, which identifies a client by its connection id.
protocol::ClientRef MakeClientRef(uint64_t connection_id, size_t request_id, bool in_session) {
  std::string client(sizeof connection_id, '\0');
  std::memcpy(client.data(), &connection_id, sizeof connection_id);
  return {std::move(client), static_cast<int64_t>(request_id), in_session};
}

uint64_t ConnectionIdOf(const protocol::ClientRef& ref) {
  uint64_t connection_id = 0;
  TM_ASSERT(ref.client.size() == sizeof connection_id);
  std::memcpy(&connection_id, ref.client.data(), sizeof connection_id);
  return connection_id;
}

}  // namespace

ClientConnections::ClientConnections(const IoContext& io, IoThreadIndex thread,
                                     const ClientOptions& options, const SharedLimits* limits,
                                     Mailbox* core_mailbox, ClientCounters* counters)
    : io_(io),
      thread_(thread),
      options_(options),
      limits_(limits),
      core_mailbox_(core_mailbox),
      counters_(counters),
      gateway_options_{.is_client_connection = true},
      next_connection_id_(thread.index) {
  TM_ASSERT(thread.index < thread.count);
}

size_t ClientConnections::ThreadIndexOf(const protocol::ClientRef& client, size_t thread_count) {
  return ConnectionIdOf(client) % thread_count;
}

void ClientConnections::Add(int fd, std::unique_ptr<Transport> transport,
                            const Protocol& protocol) {
  StartConnection({.owner = this, .fd = fd, .transport = std::move(transport)}, protocol);
}

void ClientConnections::StartConnection(NewConnection accepted, const Protocol& protocol) {
  accepted.connection_id = std::exchange(next_connection_id_, next_connection_id_ + thread_.count);
  accepted.port_kind = protocol.port_kind;
  const bool should_queue_handshake = accepted.transport->HasCostlyHandshake();
  const auto connection = protocol.make_connection(std::move(accepted));
  *connection->mutable_last_active_s() = elapsed_seconds_;
  connections_.emplace(connection->connection_id(), connection);
  if (connection->is_spare()) spare_connections_.push_back(connection);
  if (connection->is_spare()) ++counters_->spare_connections;
  should_queue_handshake ? connection->AwaitFirstInput() : connection->Start();
  if (is_shutting_down_) connection->Continue();  // accepted just before the shutdown began
}

void ClientConnections::SendReplies(std::vector<protocol::Reply> replies) {
  std::vector<std::shared_ptr<ServedConnection>> recipients;
  replied_at_ = Now();
  for (protocol::Reply& reply : replies) {
    const auto found = connections_.find(ConnectionIdOf(reply.to));
    if (found == connections_.end()) continue;
    if (BuffersExceed(options_.refusal_threshold_bytes)) RefuseIfLargeRead(&reply);
    *found->second->mutable_last_active_s() = elapsed_seconds_;
    found->second->AddReply(std::move(reply));
    if (recipients.empty() || recipients.back() != found->second) {
      recipients.push_back(found->second);
    }
  }
  std::ranges::sort(recipients);
  recipients.erase(std::ranges::unique(recipients).begin(), recipients.end());
  for (const auto& connection : recipients) connection->Continue();
}

// Replaces a large read reply by an "overloaded" error. That is safe because a read changes
// nothing.
void ClientConnections::RefuseIfLargeRead(protocol::Reply* reply) {
  const protocol::ReplyBody& body = reply->body;
  const bool is_read = std::holds_alternative<protocol::ReadOk>(body) ||
                       std::holds_alternative<protocol::RywReadOk>(body) ||
                       std::holds_alternative<protocol::ScanOk>(body) ||
                       std::holds_alternative<protocol::ChangesOk>(body);
  if (!is_read || server::ReplyBytes(body) <= kAlwaysServedBytes) return;
  seconds_of_refusals_ = std::max(seconds_of_refusals_, 1);
  reply->body = protocol::Error{
      .code = protocol::ErrorCode::kUnavailable,
      .text = Concat(options_.node, " has no room for this answer until its clients have read ",
                     "theirs: ask another node, or try later"),
      .reason = protocol::Reason::kOverloaded,
      .retry_after_ms = 100};
  reply->session.reset();
  reply->explanation.reset();
}

std::vector<std::shared_ptr<ServedConnection>> ClientConnections::AllConnections() const {
  std::vector<std::shared_ptr<ServedConnection>> all;
  all.reserve(connections_.size());
  for (const auto& [id, connection] : connections_) all.push_back(connection);
  return all;
}

// Starts at a random connection for fairness, because the first few may fill the mailbox again.
void ClientConnections::ResumeReading() {
  const std::vector<std::shared_ptr<ServedConnection>> connections = AllConnections();
  const size_t start_index = random_.Next() / 2;
  for (size_t i = 0; i < connections.size(); ++i) {
    ServedConnection& connection = *connections[(start_index + i) % connections.size()];
    *connection.mutable_counted_bytes() > 0 ? connection.Continue() : connection.ResumeReading();
  }
}

void ClientConnections::CheckTimeouts() {
  const Time now = Now();
  ++elapsed_seconds_;
  int64_t idle_count = 0;
  size_t between_polls = 0;
  for (const auto& connection : AllConnections()) {
    connection->CheckTimeouts(now);
    MaybeShrinkOutput(connection.get());
    if (!connection->open() || !IsIdleHttp(connection.get())) continue;
    idle_count += connection->is_watcher() ? 0 : 1;
    between_polls += connection->is_watcher() ? 1 : 0;
  }
  unclaimed_idle_count_ = idle_count;
  // Unsigned wraparound is intended.
  counters_->clients_between_polls +=
      between_polls - std::exchange(clients_between_polls_, between_polls);
  DisconnectOverMemoryLimit();
  // If large reads have been refused for several seconds, disconnect the clients with the largest
  // buffers. Otherwise clients that stopped reading would block everyone's large reads forever.
  if (!BuffersExceed(options_.refusal_threshold_bytes)) seconds_of_refusals_ = 0;
  if (seconds_of_refusals_ > 0 && ++seconds_of_refusals_ > kMaxSecondsOfRefusals) {
    while (BuffersExceed(options_.refusal_threshold_bytes)) DisconnectLargest();
  }
  if (!are_buffers_filling_up()) read_turns_.ResumeAll();
  if (!read_turns_.EndExpiredTurns()) return;
  Log(logging::Level::kWarning,
      Concat("long requests have to wait at ", options_.node,
             ", because slow or hanging clients fill its buffers"),
      "turns");
}

void ClientConnections::RecheckAccess() {
  for (const auto& connection : AllConnections()) connection->RecheckAccess();
}

void ClientConnections::BeginShutdown() {
  is_shutting_down_ = true;
  for (const auto& connection : AllConnections()) {
    connection->EnlargeSendBuffer();
    connection->Continue();
  }
}

void ClientConnections::AbandonRequests() {
  is_shutting_down_ = true;
  for (const auto& connection : AllConnections()) {
    connection->EnlargeSendBuffer();
    connection->AbandonRequests();
  }
}

const wire::GatewayOptions& ClientConnections::gateway_options() {
  gateway_options_.max_line_bytes = limits_->max_line_bytes();
  return gateway_options_;
}

// Rations input once the buffers exceed read_turns_threshold_bytes. Half of that budget is divided
// among all connections. The other half is for large requests, which take turns, a few at a time. A
// turn reads small chunks, so that it stops soon after its request ends.
size_t ClientConnections::BytesToRead(ServedConnection* connection) {
  *connection->mutable_last_active_s() = elapsed_seconds_;
  if (!are_buffers_filling_up()) return io_.buffer.size();
  const size_t half_budget = options_.read_turns_threshold_bytes / thread_.count / 2;
  const size_t share_bytes = std::max(half_budget / connections_.size(), kAlwaysServedBytes);
  const size_t input_bytes = connection->buffered_bytes() - connection->unsent_bytes();
  if (input_bytes < share_bytes) return share_bytes - input_bytes;
  const size_t max_turns = std::max<size_t>(half_budget / limits_->max_line_bytes(), 1);
  return read_turns_.TryTakeTurn(connection, max_turns) ? share_bytes : 0;
}

void ClientConnections::AddRequest(ServedConnection* connection, size_t request_id, size_t bytes,
                                   protocol::ClientRequest&& request) {
  read_turns_.EndTurn(connection);
  request.from = MakeClientRef(connection->connection_id(), request_id, request.from.has_session);
  auto* const changes = std::get_if<protocol::ChangesRequest>(&request.body);
  if (changes != nullptr && !changes->bounds.max_staleness) {
    changes->bounds.max_staleness = kDefaultWatchStaleness;
  }
  if (changes != nullptr && changes->max_wait > Duration() && connection->open()) {
    long_polling_ids_.insert(connection->connection_id());
  }
  // Count the decoded size if it is larger: a short request takes several times the memory of its
  // line.
  unsubmitted_bytes_ += std::max(bytes, sizeof(server::Input) + server::MemoryBytes(request));
  unsubmitted_requests_.emplace_back(std::move(request));
}

void ClientConnections::SubmitRequests() {
  // Put() may take the buffer of `unsubmitted_requests_`, so reserve a new one for the next batch.
  const size_t usual_batch_size = std::min<size_t>(unsubmitted_requests_.size(), 64);
  core_mailbox_->Put(&unsubmitted_requests_, std::exchange(unsubmitted_bytes_, 0));
  unsubmitted_requests_.reserve(usual_batch_size);
}

void ClientConnections::NotifyClientLeft(uint64_t connection_id, bool can_read_replies) {
  if (!long_polling_ids_.contains(connection_id)) return;
  if (!can_read_replies) long_polling_ids_.erase(connection_id);
  unsubmitted_requests_.emplace_back(
      server::ClientLeft{MakeClientRef(connection_id, 0, false).client, can_read_replies});
  SubmitRequests();
}

void ClientConnections::Log(logging::Level level, std::string text, std::string kind) {
  core_mailbox_->Put(LogMessage{{level, std::move(text)}, std::move(kind)});
}

void ClientConnections::UpdateBufferedBytes(ServedConnection* connection) {
  if (!connection->open()) return;
  const bool has_doubled = connection->buffered_bytes() / 2 > *connection->mutable_counted_bytes();
  SetCountedBytes(connection, connection->buffered_bytes());
  if (has_doubled) MaybeShrinkOutput(connection);
  // If no input is buffered, end the connection's turn to read. AddRequest() normally does that,
  // but is not called for a refused request.
  if (*connection->mutable_counted_bytes() == connection->unsent_bytes()) {
    read_turns_.EndTurn(connection);
  }
  // Check only this thread's share of the buffer limit. Other threads check theirs within a second.
  if (BuffersExceed(options_.max_buffered_bytes)) DisconnectLargest();
}

// Shrinking copies the output buffer, so do it only when this thread's buffers are filling up, and
// not after each short reply.
void ClientConnections::MaybeShrinkOutput(ServedConnection* connection) const {
  if (buffered_bytes_ > options_.read_turns_threshold_bytes / thread_.count) {
    connection->ShrinkOutput();
  }
}

// The total limit grows by twice extra_message_bytes(), so that the largest allowed request and
// reply still fit.
bool ClientConnections::BuffersExceed(size_t bytes, size_t percent_of_free) const {
  if (buffered_bytes_ <= bytes / thread_.count) return false;
  const size_t unreserved_connections =
      std::max<size_t>(counters_->connections, options_.reserved_connections) -
      options_.reserved_connections;
  const uint64_t connection_bytes = unreserved_connections * options_.bytes_per_connection;
  bytes += (std::max(limits_->free_memory(), connection_bytes) - connection_bytes) / 100 *
           percent_of_free;
  return buffered_bytes_ > bytes / thread_.count &&
         counters_->buffered_bytes > bytes + 2 * limits_->extra_message_bytes();
}

void ClientConnections::SetCountedBytes(ServedConnection* connection, size_t new_bytes) {
  const size_t old_bytes = std::exchange(*connection->mutable_counted_bytes(), new_bytes);
  if (new_bytes == old_bytes) return;
  buffered_bytes_ = buffered_bytes_ - old_bytes + new_bytes;
  counters_->buffered_bytes += new_bytes - old_bytes;  // unsigned wraparound is intended
  if (!BuffersExceed(options_.refusal_threshold_bytes)) seconds_of_refusals_ = 0;
}

void ClientConnections::DisconnectOverMemoryLimit() {
  while (BuffersExceed(options_.max_buffered_bytes)) DisconnectLargest();
}

void ClientConnections::DisconnectLargest() {
  const auto largest = std::ranges::max_element(connections_, [](const auto& a, const auto& b) {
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

// Closing sockets that are beyond the connection limit have their own cap, so that they do not use
// up the file descriptors of regular clients.
bool ClientConnections::CloseAfterDelivery(int fd, bool is_spare, bool client_may_be_sending) {
  if (is_spare && counters_->spare_connections - spare_connections_.size() >=
                      options_.max_replaced_sockets() / 4) {
    return false;
  }
  std::atomic<size_t>* const count =
      is_spare ? &counters_->spare_connections : &counters_->lingering_sockets;
  ++*count;
  CloseWhenDelivered(io_.loop, fd, [count] { --*count; }, client_may_be_sending);
  return true;
}

void ClientConnections::Remove(ServedConnection* connection) {
  SetCountedBytes(connection, 0);
  read_turns_.Remove(connection);
  handshake_queue_.Remove(connection);
  NotifyClientLeft(connection->connection_id(), /*can_read_replies=*/false);
  if (connection->is_spare()) {
    std::erase_if(spare_connections_,
                  [connection](const auto& spare) { return spare.get() == connection; });
    --counters_->spare_connections;
  } else {
    --counters_->connections;
  }
  const size_t removed = connections_.erase(connection->connection_id());
  TM_ASSERT(removed == 1);
}

}  // namespace tidemark::net
