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
size_t LongAnswerBytes(const server::PeerMessage& message) {
  constexpr size_t kLongAnswer = size_t{4} << 10;
  const auto* const answer = std::get_if<server::PeerReply>(&message.body);
  if (answer == nullptr) return 0;
  const size_t bytes =
      std::visit([](const auto& one) { return server::AnswerBytes(one); }, answer->result);
  return bytes < kLongAnswer ? 0 : bytes;
}

bool IsLoneNotice(const std::vector<server::PeerMessage>& messages) {
  const auto* const body = std::get_if<raft::Body>(&messages.front().body);
  return messages.size() == 1 && body != nullptr &&
         std::holds_alternative<raft::CommitNotice>(*body);
}

}  // namespace

PeerPort::PeerPort(PeerThreads threads, int listening_fd, PeerContext context, LinkOptions links)
    : threads_(std::move(threads)),
      context_(std::move(context)),
      links_(std::make_unique<Links>(links, Now(), std::random_device()())) {
  TM_ASSERT(!threads_.shared.empty() && threads_.urgent != nullptr);
  context_.events = this;
  context_.join = links.join;
  context_.handshake_timeout = links.handshake_timeout;
  const auto serve = [this](IoThread* thread, IncomingConnections* urgent) {
    auto all =
        std::make_unique<IncomingConnections>(thread->io(), &context_, &open_incoming_, urgent);
    thread->RunEverySecond([incoming = all.get()] { incoming->CheckTimeouts(); });
    return all;
  };
  std::unique_ptr<IncomingConnections> urgent = serve(threads_.urgent, nullptr);
  for (IoThread* thread : threads_.shared) incoming_.push_back(serve(thread, urgent.get()));
  incoming_.push_back(std::move(urgent));
  ListenOn(listening_fd);
}

void PeerPort::ListenOn(int listening_fd) {
  const auto failed = [this](const std::string& reason) {
    context_.Log(logging::Level::kError, Concat("no peer's connection can be accepted: ", reason),
                 "accept peers");
  };
  EventLoop* const loop = threads_.shared.back()->loop();
  listeners_.push_back(std::make_shared<Listener>(
      loop, listening_fd,
      Listener::Callbacks{.accepted = [this](int fd) { Accept(fd); }, .failed = failed}));
  loop->Post([listener = listeners_.back()] { listener->Start(); });
}

PeerPort::~PeerPort() = default;

// Accepts a few connections beyond the limit, because the I/O thread that receives one may make
// room by closing a connection that has sent no hello.
void PeerPort::Accept(int fd) {
  constexpr size_t kMaxBeyond = 16;
  if (open_incoming_ + new_incoming_ >= context_.options.max_incoming + kMaxBeyond) {
    close(fd);
    return LogTooManyIncoming(context_);
  }
  ++new_incoming_;
  IncomingConnections* const incoming = incoming_[next_thread_++ % threads_.shared.size()].get();
  incoming->loop()->Post([this, incoming, fd] {
    --new_incoming_;
    incoming->Add(fd);
  });
}

void PeerPort::Greeted(IncomingHandle handle, Hello theirs, std::string refusal_text) {
  context_.core->Put([this, handle = std::move(handle), theirs = std::move(theirs),
                      refusal_text = std::move(refusal_text)] {
    Greeting greeting = links_->Greeted(Now(), theirs, refusal_text);
    if (greeting.id) greeters_.emplace(greeting.id, handle);
    handle.loop->Post([this, weak = handle.connection, greeting = std::move(greeting)] {
      const std::shared_ptr<IncomingConnection> connection = weak.lock();
      if (connection != nullptr && connection->open()) return connection->Answer(greeting);
      if (greeting.id) Closed(greeting.id, "");
    });
  });
}

void PeerPort::Answered(ConnectionId id, Hello theirs, std::string refusal_text) {
  context_.core->Put(
      [this, id, theirs = std::move(theirs), refusal_text = std::move(refusal_text)] {
        links_->Answered(Now(), id, theirs, refusal_text);
      });
}

void PeerPort::Closed(ConnectionId id, std::string reason) {
  context_.core->Put([this, id, reason = std::move(reason)] {
    outboxes_.erase(id);
    greeters_.erase(id);
    links_->Closed(Now(), id, reason);
  });
}

void PeerPort::Update(const View& view) {
  links_->Update(Now(), view);
  CarryOut();
}

void PeerPort::Handle(MailboxContents* contents) {
  for (const Task& task : std::exchange(contents->tasks, {})) task();
  for (const server::Input& input : contents->inputs) {
    const auto* const message = std::get_if<server::PeerMessage>(&input);
    if (message == nullptr || !std::holds_alternative<server::PeerRequest>(message->body)) continue;
    notices_.Asked(Now(), message->header.from.id);
  }
  if (links_->deadline() != Time::Never()) links_->PassDeadline(Now());
  CarryOut();
  LinkOutput* const out = links_->output();
  for (server::Input& input : out->inputs) contents->inputs.push_back(std::move(input));
  for (LinkNotice& one : out->notices) {
    contents->log_messages.push_back({std::move(one.notice), std::move(one.kind)});
  }
  out->inputs.clear();
  out->notices.clear();
}

Time PeerPort::deadline() const { return links_->output()->empty() ? links_->deadline() : Now(); }

void PeerPort::CarryOut() {
  LinkOutput* const out = links_->output();
  for (Call& call : out->calls) Dial(std::move(call));
  for (const ConnectionId id : out->ends) End(id);
  out->calls.clear();
  out->ends.clear();
}

void PeerPort::Dial(Call call) {
  IoThread* const thread = call.hello.purpose == Purpose::kUrgent
                               ? threads_.urgent
                               : threads_.shared[next_dialing_thread_++ % threads_.shared.size()];
  auto dialer = std::make_shared<Dialer>(thread->io(), &context_);
  outboxes_.emplace(call.id, Outbox{thread, dialer});
  thread->loop()->Post([dialer, call = std::move(call)] { dialer->Start(call); });
}

void PeerPort::End(ConnectionId id) {
  if (const auto outbox = outboxes_.extract(id)) {
    outbox.mapped().thread->loop()->Post([dialer = outbox.mapped().dialer] { dialer->End(); });
  }
  if (const auto handle = greeters_.extract(id)) {
    handle.mapped().loop->Post([weak = handle.mapped().connection] {
      if (const auto connection = weak.lock()) connection->Close("");
    });
  }
}

void PeerPort::Send(server::PeerMessage message) {
  const std::optional<Route> route = links_->RouteOf(message);
  if (!route) return;
  Outbox& outbox = outboxes_.at(route->id);
  const size_t bytes = LongAnswerBytes(message);
  if (bytes > 0 && queued_answer_bytes_ + outbox.answer_bytes > context_.options.max_unsent_bytes)
    return;
  outbox.answer_bytes += bytes;
  outbox.version = route->version;
  outbox.messages.push_back(std::move(message));
}

void PeerPort::Flush() {
  for (auto& [id, outbox] : outboxes_) {
    if (outbox.messages.empty()) continue;
    const size_t bytes = std::exchange(outbox.answer_bytes, 0);
    queued_answer_bytes_ += bytes;
    const bool waits = IsLoneNotice(outbox.messages) &&
                       notices_.MayWait(Now(), outbox.messages.front().header.to.id);
    const Duration delay = waits ? NoticeDelay::kMaxDelay : Duration();
    outbox.thread->loop()->Post([this, bytes, delay, dialer = outbox.dialer,
                                 version = outbox.version,
                                 messages = std::exchange(outbox.messages, {})] {
      if (const auto connection = dialer->connection()) connection->Send(messages, version, delay);
      queued_answer_bytes_ -= bytes;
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
  for (const auto& all : incoming_) {
    all->loop()->Post([incoming = all.get()] { incoming->ResumeReading(); });
  }
}

void PeerPort::RecheckCertificates() {
  for (const auto& all : incoming_) {
    all->loop()->Post([incoming = all.get()] { incoming->RecheckCertificates(); });
  }
  for (const auto& [id, outbox] : outboxes_) {
    outbox.thread->loop()->Post([dialer = outbox.dialer] {
      if (const auto connection = dialer->connection()) connection->RecheckCertificate();
    });
  }
}

}  // namespace tidemark::net
