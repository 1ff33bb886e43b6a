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
constexpr Duration kWatchStaleness = Duration::Millis(5'000);

// Requests and replies up to this size are served however full the buffers are, so that health
// probes work.
constexpr size_t kShortBytes = 1'024;
constexpr int kMaxSecondsOfRefusals = 5;

// Builds the ClientRef for the server, which identifies a client by its connection number.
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

void ClientConnections::Start(NewConnection accepted, const Protocol& protocol) {
  accepted.number = std::exchange(next_number_, next_number_ + thread_.count);
  accepted.port = protocol.port;
  const bool queues = accepted.transport->HasCostlyHandshake();
  const auto connection = protocol.serve(std::move(accepted));
  *connection->active_at() = second_;
  connections_.emplace(connection->number(), connection);
  if (connection->is_spare()) spare_.push_back(connection);
  if (connection->is_spare()) ++counts_->spare;
  queues ? connection->AwaitFirstInput() : connection->Start();
  if (finishing_) connection->Continue();  // accepted just before the shutdown began
}

void ClientConnections::SendReplies(std::vector<protocol::Reply> replies) {
  std::vector<std::shared_ptr<ServedConnection>> answered;
  replied_at_ = Now();
  for (protocol::Reply& reply : replies) {
    const auto found = connections_.find(ConnectionOf(reply.to));
    if (found == connections_.end()) continue;
    if (BuffersExceed(options_.buffered_bytes_for_refusals)) RefuseIfLongRead(&reply);
    *found->second->active_at() = second_;
    found->second->AddReply(std::move(reply));
    if (answered.empty() || answered.back() != found->second) answered.push_back(found->second);
  }
  std::sort(answered.begin(), answered.end());
  answered.erase(std::unique(answered.begin(), answered.end()), answered.end());
  for (const auto& connection : answered) connection->Continue();
}

// Replaces a large read reply by an "overloaded" error. That is safe because a read changes
// nothing.
void ClientConnections::RefuseIfLongRead(protocol::Reply* reply) {
  const protocol::ReplyBody& body = reply->body;
  const bool is_read = std::holds_alternative<protocol::ReadOk>(body) ||
                       std::holds_alternative<protocol::RywReadOk>(body) ||
                       std::holds_alternative<protocol::ScanOk>(body) ||
                       std::holds_alternative<protocol::ChangesOk>(body);
  if (!is_read || server::AnswerBytes(body) <= kShortBytes) return;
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
  for (const auto& [number, connection] : connections_) all.push_back(connection);
  return all;
}

// Starts at a random connection for fairness, because the first few may fill the mailbox again.
void ClientConnections::ResumeReading() {
  const std::vector<std::shared_ptr<ServedConnection>> all = AllConnections();
  const size_t first = random_.Next() / 2;
  for (size_t i = 0; i < all.size(); ++i) {
    ServedConnection& connection = *all[(first + i) % all.size()];
    *connection.counted_bytes() > 0 ? connection.Continue() : connection.ResumeReading();
  }
}

void ClientConnections::CheckTimeouts() {
  const Time now = Now();
  ++second_;
  int64_t idle = 0;
  size_t pollers = 0;
  for (const auto& connection : AllConnections()) {
    connection->CheckTimeouts(now);
    ShrinkIfNeeded(connection.get());
    if (!connection->open() || !IsIdleHttp(connection.get())) continue;
    idle += connection->is_watcher() ? 0 : 1;
    pollers += connection->is_watcher() ? 1 : 0;
  }
  idle_ = idle;
  // Unsigned wraparound is intended.
  counts_->idle_pollers += pollers - std::exchange(idle_pollers_, pollers);
  FitBuffersIntoMemory();
  // If large reads have been refused for several seconds, disconnect the clients with the largest
  // buffers. Otherwise clients that stopped reading would block everyone's large reads forever.
  if (!BuffersExceed(options_.buffered_bytes_for_refusals)) seconds_of_refusals_ = 0;
  if (seconds_of_refusals_ > 0 && ++seconds_of_refusals_ > kMaxSecondsOfRefusals) {
    while (BuffersExceed(options_.buffered_bytes_for_refusals)) DisconnectTheLargest();
  }
  if (!buffers_fill_up()) turns_.ResumeAll();
  if (!turns_.EndOldTurns()) return;
  Log(logging::Level::kWarning,
      Concat("long requests have to wait at ", options_.node,
             ", because slow or hanging clients fill its buffers"),
      "turns");
}

void ClientConnections::RecheckAccess() {
  for (const auto& connection : AllConnections()) connection->RecheckAccess();
}

void ClientConnections::Finish() {
  finishing_ = true;
  for (const auto& connection : AllConnections()) {
    connection->LetKernelBuffer();
    connection->Continue();
  }
}

void ClientConnections::Abandon() {
  finishing_ = true;
  for (const auto& connection : AllConnections()) {
    connection->LetKernelBuffer();
    connection->Abandon();
  }
}

const wire::GatewayOptions& ClientConnections::gateway_options() {
  gateway_options_.max_line_bytes = limits_->max_line_bytes();
  return gateway_options_;
}

// Rations input once the buffers exceed buffered_bytes_for_turns. Half of that budget is divided
// among all connections. The other half is for large requests, which take turns, a few at a time. A
// turn reads small chunks, so that it stops soon after its request ends.
size_t ClientConnections::BytesToRead(ServedConnection* connection) {
  *connection->active_at() = second_;
  if (!buffers_fill_up()) return io_.buffer.size();
  const size_t half = options_.buffered_bytes_for_turns / thread_.count / 2;
  const size_t share = std::max(half / connections_.size(), kShortBytes);
  const size_t input = connection->buffered_bytes() - connection->unsent_bytes();
  if (input < share) return share - input;
  const size_t max_turns = std::max<size_t>(half / limits_->max_line_bytes(), 1);
  return turns_.Take(connection, max_turns) ? share : 0;
}

void ClientConnections::AddRequest(ServedConnection* connection, size_t number, size_t bytes,
                                   protocol::ClientRequest&& request) {
  turns_.End(connection);
  request.from = RefOf(connection->number(), number, request.from.in_session);
  auto* const changes = std::get_if<protocol::ChangesRequest>(&request.body);
  if (changes != nullptr && !changes->bounds.max_staleness)
    changes->bounds.max_staleness = kWatchStaleness;
  if (changes != nullptr && changes->max_wait > Duration() && connection->open())
    watching_.insert(connection->number());
  // Count the decoded size if it is larger: a short request takes several times the memory of its
  // line.
  request_bytes_ += std::max(bytes, sizeof(server::Input) + server::HeldBytes(request));
  requests_.emplace_back(std::move(request));
}

void ClientConnections::SubmitRequests() {
  // Put() may take the buffer of `requests_`, so reserve a new one for the next batch.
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
  const bool has_doubled = connection->buffered_bytes() / 2 > *connection->counted_bytes();
  CountBufferedBytes(connection, connection->buffered_bytes());
  if (has_doubled) ShrinkIfNeeded(connection);
  // If no input is buffered, end the connection's turn to read. AddRequest() normally does that,
  // but is not called for a refused request.
  if (*connection->counted_bytes() == connection->unsent_bytes()) turns_.End(connection);
  // Check only this thread's share of the buffer limit. Other threads check theirs within a second.
  if (BuffersExceed(options_.max_buffered_bytes)) DisconnectTheLargest();
}

// Shrinking copies the output buffer, so do it only when this thread's buffers are filling up, and
// not after each short reply.
void ClientConnections::ShrinkIfNeeded(ServedConnection* connection) const {
  if (buffered_bytes_ > options_.buffered_bytes_for_turns / thread_.count)
    connection->ShrinkOutput();
}

// The total limit grows by twice extra_bytes(), so that the largest allowed request and reply still
// fit.
bool ClientConnections::BuffersExceed(size_t bytes, size_t percent_of_free) const {
  if (buffered_bytes_ <= bytes / thread_.count) return false;
  const size_t unreserved = std::max<size_t>(counts_->connections, options_.reserved_connections) -
                            options_.reserved_connections;
  const uint64_t taken = unreserved * options_.bytes_per_connection;
  bytes += (std::max(limits_->free_memory(), taken) - taken) / 100 * percent_of_free;
  return buffered_bytes_ > bytes / thread_.count &&
         counts_->buffered_bytes > bytes + 2 * limits_->extra_bytes();
}

void ClientConnections::CountBufferedBytes(ServedConnection* connection, size_t now) {
  const size_t before = std::exchange(*connection->counted_bytes(), now);
  if (now == before) return;
  buffered_bytes_ = buffered_bytes_ - before + now;
  counts_->buffered_bytes += now - before;  // unsigned wraparound is intended
  if (!BuffersExceed(options_.buffered_bytes_for_refusals)) seconds_of_refusals_ = 0;
}

void ClientConnections::FitBuffersIntoMemory() {
  while (BuffersExceed(options_.max_buffered_bytes)) DisconnectTheLargest();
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

// Closing sockets that are beyond the connection limit have their own cap, so that they do not use
// up the file descriptors of regular clients.
bool ClientConnections::Linger(int fd, bool is_spare, bool still_writes) {
  if (is_spare && counts_->spare - spare_.size() >= options_.max_replaced_sockets() / 4)
    return false;
  std::atomic<size_t>* const count = is_spare ? &counts_->spare : &counts_->lingering;
  ++*count;
  CloseWhenDelivered(
      io_.loop, fd, [count] { --*count; }, still_writes);
  return true;
}

void ClientConnections::Remove(ServedConnection* connection) {
  CountBufferedBytes(connection, 0);
  turns_.Remove(connection);
  handshakes_.Remove(connection);
  ClientLeft(connection->number(), /*may_read=*/false);
  if (connection->is_spare()) {
    std::erase_if(spare_, [connection](const auto& one) { return one.get() == connection; });
    --counts_->spare;
  } else {
    --counts_->connections;
  }
  const size_t removed = connections_.erase(connection->number());
  TM_ASSERT(removed == 1);
}

}  // namespace tidemark::net
