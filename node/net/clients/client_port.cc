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
                       TransportFactory new_transport, Mailbox* core)
    : threads_(std::move(threads)),
      options_(options),
      limits_(limits),
      new_transport_(std::move(new_transport)),
      core_(core),
      outboxes_(threads_.size()) {
  TM_ASSERT(!threads_.empty() && new_transport_ != nullptr);
  for (size_t i = 0; i < threads_.size(); ++i) {
    connections_.push_back(std::make_unique<ClientConnections>(
        threads_[i]->io(), ThreadNumber{i, threads_.size()}, options_, limits, core_, &counts_));
    threads_[i]->RunEverySecond(
        [connections = connections_[i].get()] { connections->CheckTimeouts(); });
  }
  threads_[0]->RunEverySecond([this] { CloseSurplus(connection_limit()); });
  ListenOn(listening_fd);
}

void ClientPort::ListenOn(int listening_fd) {
  ListenOn(listening_fd, new_transport_, LineProtocol());
}

void ClientPort::ListenOn(int listening_fd, TransportFactory new_transport, Protocol protocol) {
  const auto acceptor =
      std::make_shared<const Acceptor>(Acceptor{std::move(new_transport), std::move(protocol)});
  const auto failed = [this](const std::string& reason) {
    core_->Put(LogMessage{
        {logging::Level::kError, Concat("no client's connection can be accepted: ", reason,
                                        ". Raise the limit of open files (ulimit -n) or lower "
                                        "--max-connections")},
        "accept"});
  };
  listeners_.push_back(std::make_shared<Listener>(
      threads_[0]->loop(), listening_fd,
      Listener::Callbacks{.accepted = [this, acceptor](int fd) { Accept(fd, acceptor); },
                          .failed = failed}));
  threads_[0]->loop()->Post([listener = listeners_.back()] { listener->Start(); });
}

void ClientPort::Accept(int fd, const std::shared_ptr<const Acceptor>& acceptor) {
  ConfigureSocket(fd, kClientLiveness);
  LimitUnsentBytes(fd, kUnsentInKernel);
  if (counts_.sockets() >= options_.max_connections || counts_.connections >= connection_limit()) {
    if (!ReplaceIdle(fd, acceptor)) AcceptBeyondLimit(fd, *acceptor);
    return;
  }
  ++counts_.connections;
  const size_t index = next_thread_++ % threads_.size();
  threads_[index]->loop()->Post([this, index, fd, acceptor] {
    connections_[index]->Add(fd, acceptor->new_transport(fd), acceptor->protocol);
  });
}

// A replaced connection's socket stays open briefly, so this fails if too many sockets are open.
bool ClientPort::ReplaceIdle(int fd, const std::shared_ptr<const Acceptor>& acceptor) {
  if (counts_.sockets() >= options_.max_connections + options_.max_replaced_sockets()) return false;
  for (size_t i = 0; i < threads_.size(); ++i) {
    const size_t index = next_thread_++ % threads_.size();
    if (!connections_[index]->ClaimIdle()) continue;
    // Count the new socket as `lingering` until the idle connection is closed. As a connection it
    // would exceed the limit, and CloseSurplus() would close a second one.
    ++counts_.lingering;
    threads_[index]->loop()->Post([this, index, fd, acceptor] {
      const bool has_space = connections_[index]->CloseIdlest();
      counts_.connections += has_space ? 1 : 0;
      --counts_.lingering;
      if (has_space)
        return connections_[index]->Add(fd, acceptor->new_transport(fd), acceptor->protocol);
      threads_[0]->loop()->Post([this, fd, acceptor] { AcceptBeyondLimit(fd, *acceptor); });
    });
    return true;
  }
  return false;
}

void ClientPort::AcceptBeyondLimit(int fd, const Acceptor& acceptor) {
  std::string text = Concat("the client at ", RemoteEndpoint(fd).ToString(),
                            " gets only a spare connection, which cannot watch: ",
                            connections_[0]->TooManyConnections().text);
  connections_[0]->Log(logging::Level::kWarning, std::move(text), "too many connections");
  connections_[0]->AddSpare(fd, acceptor.new_transport(fd), acceptor.protocol);
}

void ClientPort::Send(protocol::Reply&& reply) {
  Outbox& outbox = outboxes_[ClientConnections::ThreadOf(reply.to, threads_.size())];
  outbox.bytes += server::AnswerBytes(reply.body);
  outbox.replies.push_back(std::move(reply));
}

void ClientPort::HandOver() {
  for (size_t i = 0; i < outboxes_.size(); ++i) {
    if (outboxes_[i].replies.empty()) continue;
    Outbox outbox = std::exchange(outboxes_[i], {});
    outboxes_[i].replies.reserve(std::min<size_t>(outbox.replies.size(), 64));
    unencoded_bytes_ += outbox.bytes;
    threads_[i]->loop()->Post([this, i, outbox = std::move(outbox)]() mutable {
      connections_[i]->SendReplies(std::move(outbox.replies));
      unencoded_bytes_ -= outbox.bytes;
      unencoded_bytes_.notify_one();
    });
  }
}

bool ClientPort::encoding_lags() const { return unencoded_bytes_ > kMaxUnencodedBytes; }

void ClientPort::AwaitEncoding() const {
  size_t bytes = unencoded_bytes_;
  while (bytes > kMaxUnencodedBytes) {
    unencoded_bytes_.wait(bytes);
    bytes = unencoded_bytes_;
  }
}

uint64_t ClientPort::Answered(RequestType type, RequestOutcome outcome) const {
  uint64_t all = 0;
  for (const auto& of_thread : connections_) all += of_thread->answered().Get(type, outcome);
  return all;
}

uint64_t ClientPort::DataFullRefusals() const {
  uint64_t all = 0;
  for (const auto& of_thread : connections_) all += of_thread->answered().data_full();
  return all;
}

RequestTimes::Histogram ClientPort::TimesOf(RequestType type) const {
  RequestTimes::Histogram all;
  for (const auto& of_thread : connections_) of_thread->times().MergeInto(type, &all);
  return all;
}

void ClientPort::RunAfter(Duration delay, std::function<void()> task) const {
  EventLoop* const loop = threads_.front()->loop();
  loop->Post([loop, delay, task = std::move(task)] { loop->RunAfter(delay, task); });
}

void ClientPort::RunInEachThread(const std::function<void(ClientConnections*)>& task) {
  for (size_t i = 0; i < threads_.size(); ++i) {
    threads_[i]->loop()->Post([task, connections = connections_[i].get()] { task(connections); });
  }
}

void ClientPort::ResumeReading() {
  RunInEachThread([](ClientConnections* connections) { connections->ResumeReading(); });
}

void ClientPort::FitIntoMemory() {
  CloseSurplus(connection_limit());
  if (counts_.buffered_bytes <= options_.max_buffered_bytes) return;
  RunInEachThread([](ClientConnections* connections) { connections->FitBuffersIntoMemory(); });
}

// Closes connections in the order of EvictionRank, until at most `limit` remain. All threads finish
// one rank before the next begins. Otherwise one thread could close busy connections while another
// still has cheaper ones to close.
void ClientPort::CloseSurplus(size_t limit, EvictionRank rank) {
  if (counts_.connections <= std::max(limit, connection_limit())) return;
  const auto unfinished = std::make_shared<std::atomic<size_t>>(threads_.size());
  RunInEachThread([this, limit, rank, unfinished](ClientConnections* connections) {
    connections->CloseSurplus(limit, rank);
    if (--*unfinished == 0 && rank != EvictionRank::kOpenRequest)
      CloseSurplus(limit, static_cast<EvictionRank>(static_cast<int>(rank) + 1));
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

void ClientPort::Finish() {
  RunInEachThread([](ClientConnections* connections) { connections->Finish(); });
}

void ClientPort::Abandon() {
  RunInEachThread([](ClientConnections* connections) { connections->Abandon(); });
}

}  // namespace tidemark::net
