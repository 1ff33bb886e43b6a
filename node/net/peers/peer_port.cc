#include "node/net/peers/peer_port.h"

#include <unistd.h>

#include <optional>
#include <random>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/net/endpoint.h"
#include "node/server/sizes.h"

namespace tidemark::net {
namespace {

// Returns the size of a large reply to a forwarded request, or zero for any other message. Such
// replies may be dropped, because the request is then resent.
size_t LargeReplyBytes(const server::PeerMessage& message) {
  constexpr size_t kMinLargeReplyBytes = size_t{4} << 10;
  const auto* const reply = std::get_if<server::PeerReply>(&message.body);
  if (reply == nullptr) return 0;
  const size_t bytes =
      std::visit([](const auto& result) { return server::ReplyBytes(result); }, reply->result);
  return bytes < kMinLargeReplyBytes ? 0 : bytes;
}

bool IsLoneCommitNotice(const std::vector<server::PeerMessage>& messages) {
  const auto* const body = std::get_if<raft::Body>(&messages.front().body);
  return messages.size() == 1 && body != nullptr &&
         std::holds_alternative<raft::CommitNotice>(*body);
}

}  // namespace

PeerPort::PeerPort(PeerThreads threads, int listening_fd, PeerContext context,
                   LinkOptions link_options)
    : threads_(std::move(threads)),
      context_(std::move(context)),
      links_(std::make_unique<Links>(link_options, Now(), std::random_device()())) {
  TM_ASSERT(!threads_.shared.empty() && threads_.urgent != nullptr);
  context_.events = this;
  context_.join_cluster = link_options.join_cluster;
  context_.handshake_timeout = link_options.handshake_timeout;
  const auto make_incoming = [this](IoThread* thread, IncomingConnections* urgent) {
    auto connections = std::make_unique<IncomingConnections>(thread->io(), &context_,
                                                             &open_incoming_count_, urgent);
    thread->RunEverySecond([incoming = connections.get()] { incoming->CheckTimeouts(); });
    return connections;
  };
  std::unique_ptr<IncomingConnections> urgent = make_incoming(threads_.urgent, nullptr);
  for (IoThread* thread : threads_.shared) {
    incoming_by_thread_.push_back(make_incoming(thread, urgent.get()));
  }
  incoming_by_thread_.push_back(std::move(urgent));
  ListenOn(listening_fd);
}

void PeerPort::ListenOn(int listening_fd) {
  const auto on_failure = [this](const std::string& reason) {
    context_.Log(logging::Level::kError, Concat("no peer's connection can be accepted: ", reason),
                 "accept peers");
  };
  EventLoop* const loop = threads_.shared.back()->loop();
  listeners_.push_back(std::make_shared<Listener>(
      loop, listening_fd,
      Listener::Callbacks{.accepted = [this](int fd) { Accept(fd); }, .failed = on_failure}));
  loop->Post([listener = listeners_.back()] { listener->Start(); });
}

PeerPort::~PeerPort() = default;

// Accepts a few connections beyond the limit, because the I/O thread that receives one may make
// room by closing a connection that has sent no hello.
void PeerPort::Accept(int fd) {
  constexpr size_t kMaxOverLimit = 16;
  if (open_incoming_count_ + new_incoming_count_ >=
      context_.options.max_incoming_connections + kMaxOverLimit) {
    close(fd);
    return LogTooManyIncoming(context_);
  }
  ++new_incoming_count_;
  IncomingConnections* const incoming =
      incoming_by_thread_[next_thread_++ % threads_.shared.size()].get();
  incoming->loop()->Post([this, incoming, fd] {
    --new_incoming_count_;
    incoming->Add(fd);
  });
}

void PeerPort::OnIncomingHello(IncomingHandle handle, Hello peer_hello, std::string refusal_text) {
  context_.core_mailbox->Put([this, handle = std::move(handle), peer_hello = std::move(peer_hello),
                              refusal_text = std::move(refusal_text)] {
    HelloReply hello_reply = links_->OnIncomingHello(Now(), peer_hello, refusal_text);
    if (hello_reply.id) incoming_handles_.emplace(hello_reply.id, handle);
    handle.loop->Post([this, weak = handle.connection, hello_reply = std::move(hello_reply)] {
      const std::shared_ptr<IncomingConnection> connection = weak.lock();
      if (connection != nullptr && connection->open()) {
        return connection->SendHelloReply(hello_reply);
      }
      if (hello_reply.id) OnConnectionClosed(hello_reply.id, "");
    });
  });
}

void PeerPort::OnHelloReply(ConnectionId id, Hello peer_hello, std::string refusal_text) {
  context_.core_mailbox->Put(
      [this, id, peer_hello = std::move(peer_hello), refusal_text = std::move(refusal_text)] {
        links_->OnHelloReply(Now(), id, peer_hello, refusal_text);
      });
}

void PeerPort::OnConnectionClosed(ConnectionId id, std::string reason) {
  context_.core_mailbox->Put([this, id, reason = std::move(reason)] {
    outboxes_.erase(id);
    incoming_handles_.erase(id);
    links_->OnConnectionClosed(Now(), id, reason);
  });
}

void PeerPort::Update(const ServerView& view) {
  links_->Update(Now(), view);
  ExecuteLinkOutput();
}

void PeerPort::ProcessMailbox(MailboxContents* contents) {
  for (const Task& task : std::exchange(contents->tasks, {})) task();
  for (const server::Input& input : contents->inputs) {
    const auto* const message = std::get_if<server::PeerMessage>(&input);
    if (message == nullptr || !std::holds_alternative<server::PeerRequest>(message->body)) continue;
    commit_notice_delay_.OnPeerRequest(Now(), message->header.from.id);
  }
  if (links_->deadline() != Time::Never()) links_->ProcessTimeouts(Now());
  ExecuteLinkOutput();
  LinkOutput* const out = links_->output();
  for (server::Input& input : out->inputs) contents->inputs.push_back(std::move(input));
  for (LinkNotice& link_notice : out->notices) {
    contents->log_messages.push_back({std::move(link_notice.notice), std::move(link_notice.kind)});
  }
  out->inputs.clear();
  out->notices.clear();
}

Time PeerPort::deadline() const { return links_->output()->empty() ? links_->deadline() : Now(); }

void PeerPort::ExecuteLinkOutput() {
  LinkOutput* const out = links_->output();
  for (DialRequest& dial : out->dials) Dial(std::move(dial));
  for (const ConnectionId id : out->closes) CloseConnection(id);
  out->dials.clear();
  out->closes.clear();
}

void PeerPort::Dial(DialRequest dial) {
  IoThread* const thread = dial.hello.purpose == ConnectionPurpose::kUrgent
                               ? threads_.urgent
                               : threads_.shared[next_dialing_thread_++ % threads_.shared.size()];
  auto dialer = std::make_shared<Dialer>(thread->io(), &context_);
  outboxes_.emplace(dial.id, Outbox{thread, dialer});
  thread->loop()->Post([dialer, dial = std::move(dial)] { dialer->Start(dial); });
}

void PeerPort::CloseConnection(ConnectionId id) {
  if (const auto outbox = outboxes_.extract(id)) {
    outbox.mapped().thread->loop()->Post([dialer = outbox.mapped().dialer] { dialer->Close(); });
  }
  if (const auto handle = incoming_handles_.extract(id)) {
    handle.mapped().loop->Post([weak = handle.mapped().connection] {
      if (const auto connection = weak.lock()) connection->Close("");
    });
  }
}

void PeerPort::Send(server::PeerMessage message) {
  const std::optional<Route> route = links_->RouteOf(message);
  if (!route) return;
  Outbox& outbox = outboxes_.at(route->id);
  const size_t bytes = LargeReplyBytes(message);
  if (bytes > 0 &&
      queued_reply_bytes_ + outbox.large_reply_bytes > context_.options.max_unsent_bytes) {
    return;
  }
  outbox.large_reply_bytes += bytes;
  outbox.version = route->version;
  outbox.messages.push_back(std::move(message));
}

void PeerPort::Flush() {
  for (auto& [id, outbox] : outboxes_) {
    if (outbox.messages.empty()) continue;
    const size_t bytes = std::exchange(outbox.large_reply_bytes, 0);
    queued_reply_bytes_ += bytes;
    const bool should_delay =
        IsLoneCommitNotice(outbox.messages) &&
        commit_notice_delay_.ShouldDelay(Now(), outbox.messages.front().header.to.id);
    const Duration delay = should_delay ? CommitNoticeDelay::kMaxDelay : Duration();
    outbox.thread->loop()->Post([this, bytes, delay, dialer = outbox.dialer,
                                 version = outbox.version,
                                 messages = std::exchange(outbox.messages, {})] {
      if (const auto connection = dialer->connection()) connection->Send(messages, version, delay);
      queued_reply_bytes_ -= bytes;
    });
  }
}

void PeerPort::SendNote(raft::Header header, std::string text) {
  // Use the connection for non-urgent messages. StateHash is just a dummy message of that kind.
  const std::optional<Route> route = links_->RouteOf({std::move(header), server::StateHash()});
  if (!route) return;
  // The outbox may be gone, if an earlier mailbox task has just closed the connection.
  const auto outbox = outboxes_.find(route->id);
  if (outbox == outboxes_.end()) return;
  outbox->second.thread->loop()->Post(
      [dialer = outbox->second.dialer, version = route->version, text = std::move(text)] {
        if (const auto connection = dialer->connection()) connection->SendNote(text, version);
      });
}

void PeerPort::ResumeReading() {
  for (const auto& connections : incoming_by_thread_) {
    connections->loop()->Post([incoming = connections.get()] { incoming->ResumeReading(); });
  }
}

void PeerPort::RecheckCertificates() {
  for (const auto& connections : incoming_by_thread_) {
    connections->loop()->Post([incoming = connections.get()] { incoming->RecheckCertificates(); });
  }
  for (const auto& [id, outbox] : outboxes_) {
    outbox.thread->loop()->Post([dialer = outbox.dialer] {
      if (const auto connection = dialer->connection()) connection->RecheckCertificate();
    });
  }
}

}  // namespace tidemark::net
