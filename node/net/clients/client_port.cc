#include "node/net/clients/client_port.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/net/endpoint.h"
#include "node/server/sizes.h"

namespace tidemark::net {
namespace {

constexpr Liveness kClientLiveness{.idle = Duration::Millis(30'000),
                                   .unacknowledged = Duration::Millis(30'000)};
constexpr size_t kMaxUnencodedBytes = size_t{4} << 20;

}  // namespace

ClientPort::ClientPort(std::vector<IoThread*> threads, int listening_fd,
                       const ClientOptions& options, const SharedLimits* limits,
                       TransportFactory new_transport, Mailbox* core_mailbox)
    : threads_(std::move(threads)),
      options_(options),
      limits_(limits),
      new_transport_(std::move(new_transport)),
      core_mailbox_(core_mailbox),
      outboxes_(threads_.size()) {
  TM_ASSERT(!threads_.empty() && new_transport_ != nullptr);
  for (size_t i = 0; i < threads_.size(); ++i) {
    connections_by_thread_.push_back(
        std::make_unique<ClientConnections>(threads_[i]->io(), IoThreadIndex{i, threads_.size()},
                                            options_, limits, core_mailbox_, &counters_));
    threads_[i]->RunEverySecond(
        [connections = connections_by_thread_[i].get()] { connections->CheckTimeouts(); });
  }
  threads_[0]->RunEverySecond([this] { CloseOverLimit(connection_limit()); });
  ListenOn(listening_fd);
}

void ClientPort::ListenOn(int listening_fd) {
  ListenOn(listening_fd, new_transport_, LineProtocol());
}

void ClientPort::ListenOn(int listening_fd, TransportFactory new_transport, Protocol protocol) {
  const auto acceptor =
      std::make_shared<const Acceptor>(Acceptor{std::move(new_transport), std::move(protocol)});
  const auto on_failure = [this](const std::string& reason) {
    core_mailbox_->Put(LogMessage{
        {logging::Level::kError, Concat("no client's connection can be accepted: ", reason,
                                        ". Raise the limit of open files (ulimit -n) or lower "
                                        "--max-connections")},
        "accept"});
  };
  listeners_.push_back(std::make_shared<Listener>(
      threads_[0]->loop(), listening_fd,
      Listener::Callbacks{.accepted = [this, acceptor](int fd) { Accept(fd, acceptor); },
                          .failed = on_failure}));
  threads_[0]->loop()->Post([listener = listeners_.back()] { listener->Start(); });
}

void ClientPort::Accept(int fd, const std::shared_ptr<const Acceptor>& acceptor) {
  ConfigureSocket(fd, kClientLiveness);
  LimitUnsentBytes(fd, kMaxKernelUnsentBytes);
  if (counters_.socket_count() >= options_.max_connections ||
      counters_.connections >= connection_limit()) {
    if (!ReplaceIdleConnection(fd, acceptor)) AcceptBeyondLimit(fd, *acceptor);
    return;
  }
  ++counters_.connections;
  const size_t thread_index = next_thread_++ % threads_.size();
  threads_[thread_index]->loop()->Post([this, thread_index, fd, acceptor] {
    connections_by_thread_[thread_index]->Add(fd, acceptor->new_transport(fd), acceptor->protocol);
  });
}

// A replaced connection's socket stays open briefly, so this fails if too many sockets are open.
bool ClientPort::ReplaceIdleConnection(int fd, const std::shared_ptr<const Acceptor>& acceptor) {
  if (counters_.socket_count() >= options_.max_connections + options_.max_replaced_sockets()) {
    return false;
  }
  for (size_t i = 0; i < threads_.size(); ++i) {
    const size_t thread_index = next_thread_++ % threads_.size();
    if (!connections_by_thread_[thread_index]->ClaimIdleConnection()) continue;
    // Count the new socket as `lingering_sockets` until the idle connection is closed. As a
    // connection it would exceed the limit, and CloseOverLimit() would close a second one.
    ++counters_.lingering_sockets;
    threads_[thread_index]->loop()->Post([this, thread_index, fd, acceptor] {
      const bool has_space = connections_by_thread_[thread_index]->CloseLongestIdle();
      counters_.connections += has_space ? 1 : 0;
      --counters_.lingering_sockets;
      if (has_space) {
        return connections_by_thread_[thread_index]->Add(fd, acceptor->new_transport(fd),
                                                         acceptor->protocol);
      }
      threads_[0]->loop()->Post([this, fd, acceptor] { AcceptBeyondLimit(fd, *acceptor); });
    });
    return true;
  }
  return false;
}

void ClientPort::AcceptBeyondLimit(int fd, const Acceptor& acceptor) {
  std::string text = Concat("the client at ", RemoteEndpoint(fd).ToString(),
                            " gets only a spare connection, which cannot watch: ",
                            connections_by_thread_[0]->TooManyConnectionsError().text);
  connections_by_thread_[0]->Log(logging::Level::kWarning, std::move(text), "too many connections");
  connections_by_thread_[0]->AddSpare(fd, acceptor.new_transport(fd), acceptor.protocol);
}

void ClientPort::Send(protocol::Reply&& reply) {
  Outbox& outbox = outboxes_[ClientConnections::ThreadIndexOf(reply.to, threads_.size())];
  outbox.bytes += server::ReplyBytes(reply.body);
  outbox.replies.push_back(std::move(reply));
}

void ClientPort::HandOverReplies() {
  for (size_t i = 0; i < outboxes_.size(); ++i) {
    if (outboxes_[i].replies.empty()) continue;
    Outbox outbox = std::exchange(outboxes_[i], {});
    outboxes_[i].replies.reserve(std::min<size_t>(outbox.replies.size(), 64));
    unencoded_bytes_ += outbox.bytes;
    threads_[i]->loop()->Post([this, i, outbox = std::move(outbox)]() mutable {
      connections_by_thread_[i]->SendReplies(std::move(outbox.replies));
      unencoded_bytes_ -= outbox.bytes;
      unencoded_bytes_.notify_one();
    });
  }
}

bool ClientPort::has_encoding_backlog() const { return unencoded_bytes_ > kMaxUnencodedBytes; }

void ClientPort::AwaitEncoding() const {
  size_t bytes = unencoded_bytes_;
  while (bytes > kMaxUnencodedBytes) {
    unencoded_bytes_.wait(bytes);
    bytes = unencoded_bytes_;
  }
}

uint64_t ClientPort::AnsweredCount(RequestType type, RequestOutcome outcome) const {
  uint64_t total = 0;
  for (const auto& connections : connections_by_thread_) {
    total += connections->request_counts().Get(type, outcome);
  }
  return total;
}

uint64_t ClientPort::DataFullRefusals() const {
  uint64_t total = 0;
  for (const auto& connections : connections_by_thread_) {
    total += connections->request_counts().data_full_count();
  }
  return total;
}

RequestTimes::Histogram ClientPort::LatencyHistogram(RequestType type) const {
  RequestTimes::Histogram total;
  for (const auto& connections : connections_by_thread_) {
    connections->request_times().MergeInto(type, &total);
  }
  return total;
}

void ClientPort::RunAfter(Duration delay, std::function<void()> task) const {
  EventLoop* const loop = threads_.front()->loop();
  loop->Post([loop, delay, task = std::move(task)] { loop->RunAfter(delay, task); });
}

void ClientPort::RunInEachThread(const std::function<void(ClientConnections*)>& task) {
  for (size_t i = 0; i < threads_.size(); ++i) {
    threads_[i]->loop()->Post(
        [task, connections = connections_by_thread_[i].get()] { task(connections); });
  }
}

void ClientPort::ResumeReading() {
  RunInEachThread([](ClientConnections* connections) { connections->ResumeReading(); });
}

void ClientPort::EnforceMemoryLimit() {
  CloseOverLimit(connection_limit());
  if (counters_.buffered_bytes <= options_.max_buffered_bytes) return;
  RunInEachThread([](ClientConnections* connections) { connections->DisconnectOverMemoryLimit(); });
}

// Closes connections in the order of EvictionRank, until at most `limit` remain. All threads finish
// one rank before the next begins. Otherwise one thread could close busy connections while another
// still has cheaper ones to close.
void ClientPort::CloseOverLimit(size_t limit, EvictionRank rank) {
  if (counters_.connections <= std::max(limit, connection_limit())) return;
  const auto threads_left = std::make_shared<std::atomic<size_t>>(threads_.size());
  RunInEachThread([this, limit, rank, threads_left](ClientConnections* connections) {
    connections->CloseOverLimit(limit, rank);
    if (--*threads_left == 0 && rank != EvictionRank::kPendingRequest) {
      CloseOverLimit(limit, static_cast<EvictionRank>(static_cast<int>(rank) + 1));
    }
  });
}

void ClientPort::RecheckAccess() {
  RunInEachThread([](ClientConnections* connections) { connections->RecheckAccess(); });
}

void ClientPort::StopListening() {
  for (const auto& listener : listeners_) {
    threads_[0]->loop()->Post([listener] { listener->Close(); });
  }
}

void ClientPort::BeginShutdown() {
  RunInEachThread([](ClientConnections* connections) { connections->BeginShutdown(); });
}

void ClientPort::AbandonRequests() {
  RunInEachThread([](ClientConnections* connections) { connections->AbandonRequests(); });
}

}  // namespace tidemark::net
