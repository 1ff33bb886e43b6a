#include "node/net/peers/incoming_connection.h"

#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/net/address.h"
#include "common/net/clock.h"
#include "common/net/endpoint.h"
#include "node/net/clients/refusal.h"
#include "node/net/peers/incoming_connections.h"
#include "node/net/peers/links/links.h"
#include "node/wire/peer/frame.h"

namespace tidemark::net {

namespace {

// The timeout for incoming connections. It is generous because the receiver, which sends nothing,
// does not know the round-trip time. It only serves cleanup: the sender detects a broken connection
// sooner and reconnects.
constexpr Duration kIncomingLiveness = Duration::Millis(6'000);

}  // namespace

IncomingConnection::IncomingConnection(const IoContext& io, const PeerContext* context,
                                       IncomingConnections* owner, int fd,
                                       std::unique_ptr<Transport> transport, std::string received)
    : Connection(io, fd, std::move(transport), RemoteEndpoint(fd).ToString()),
      context_(context),
      owner_(owner),
      mailbox_(owner->is_urgent() ? context->urgent : context->core),
      opened_at_(Now()),
      partial_(std::move(received)) {
  ConfigureSocket(fd, {.idle = context->options.liveness, .unacknowledged = kIncomingLiveness});
}

void IncomingConnection::OnBytes(std::string_view bytes) {
  const bool continues = !partial_.empty();
  if (continues) {
    partial_.append(bytes);
    bytes = partial_;
  }
  const size_t received = bytes.size();
  if (!peer_ && !bytes.empty()) ReadHello(&bytes);
  while (id_ && !bytes.empty() && ReadFrame(&bytes)) continue;
  const size_t decoded = received - bytes.size() + std::exchange(decompressed_bytes_, 0);
  if (bytes.empty()) {
    std::string().swap(partial_);
  } else if (continues) {
    partial_.erase(0, partial_.size() - bytes.size());
  } else {
    partial_.assign(bytes);
  }
  mailbox_->Put(&messages_, decoded);
}

void IncomingConnection::ReadHello(std::string_view* bytes) {
  const absl::StatusOr<std::optional<ParsedHello>> parsed = ParseHello(*bytes);
  if (!parsed.ok()) {
    const std::string problem(parsed.status().message());
    const WrongProtocol wrong = WrongAtPeerPort(*bytes, context_->options.ports)
                                    .value_or(WrongProtocol{problem, RefusalLine(problem)});
    out()->append(wrong.response);
    Flush();
    return Close(wrong.text);
  }
  if (!*parsed) return;
  Hello theirs = (**parsed).hello;
  if (theirs.purpose == Purpose::kUrgent && !owner_->is_urgent()) {
    return owner_->HandOver(this, Release(), std::string(*bytes));
  }
  bytes->remove_prefix((**parsed).bytes);
  peer_ = theirs.node;
  // If the peer advertises a wildcard address, substitute the IP address that it connected from.
  const absl::StatusOr<Address> named = ParseAddress(theirs.peer_address, kPeerPort);
  if (const Endpoint from = RemoteEndpoint(fd());
      named.ok() && IsWildcard(named->host) && from.size() > 0) {
    theirs.peer_address = from.WithPort(named->port).ToString();
  }
  context_->events->Greeted(
      {io().loop, std::static_pointer_cast<IncomingConnection>(shared_from_this())}, theirs,
      context_->CertificateProblem(transport(), theirs.node.id));
}

void IncomingConnection::Answer(const Greeting& greeting) {
  TM_ASSERT(peer_ && !id_);
  AppendHello(greeting.answer, out());
  id_ = greeting.id;
  if (!id_) {
    context_->Log(logging::Level::kWarning,
                  Concat("refused a connection of ", peer_->id, " at ", remote_address(), ": ",
                         greeting.answer.refusal),
                  Concat("refused ", peer_->id));
    CloseWhenSent();
  }
  Flush();
  if (open()) OnBytes({});
  ResumeReading();
}

bool IncomingConnection::ReadFrame(std::string_view* bytes) {
  const absl::StatusOr<size_t> length =
      wire::FrameLength(*bytes, context_->limits->max_frame_bytes());
  if (!length.ok()) {
    Close(std::string(length.status().message()));
    return false;
  }
  if (*length == 0 || bytes->size() < *length) return false;
  if (const std::optional<std::string_view> note = wire::NoteIn(bytes->substr(0, *length))) {
    PassOn(*note);
    bytes->remove_prefix(*length);
    return true;
  }
  absl::StatusOr<server::PeerMessage> message = Decode(bytes->substr(0, *length));
  bytes->remove_prefix(*length);
  if (!message.ok()) {
    Close(std::string(message.status().message()));
    return false;
  }
  const std::string reason = ReasonToClose(*peer_, message->header, context_->join);
  if (!reason.empty()) {
    Close(reason);
    return false;
  }
  messages_.emplace_back(*std::move(message));
  return true;
}

absl::StatusOr<server::PeerMessage> IncomingConnection::Decode(std::string_view frame) {
  if (!wire::IsCompressed(frame)) return context_->frames.decode(frame);
  const absl::StatusOr<std::string> inner =
      wire::DecompressFrame(frame, context_->limits->max_frame_bytes());
  if (!inner.ok()) return inner.status();
  decompressed_bytes_ += inner->size();
  return context_->frames.decode(*inner);
}

// Passes a monitoring message to the server's step loop. Drops messages that are too large or too
// frequent, because the mailbox does not bound its tasks, and monitoring tolerates lost messages.
void IncomingConnection::PassOn(std::string_view note) {
  constexpr size_t kMaxNote = size_t{64} << 10;
  constexpr int kMaxNotesPerSecond = 16;
  if (!context_->on_note || note.size() > kMaxNote || notes_ == kMaxNotesPerSecond) return;
  ++notes_;
  context_->core->Put([context = context_, from = peer_->id, text = std::string(note)] {
    context->on_note(from, text);
  });
}

void IncomingConnection::RecheckCertificate() {
  if (handshake_done() && !transport().CertificateStillValid()) {
    Close("its certificate is not accepted any more");
  }
}

void IncomingConnection::CheckTimeouts(Time now) {
  notes_ = 0;
  if (!peer_ && now >= opened_at_ + context_->handshake_timeout) {
    Close("it has not said hello in time");
  }
}

void IncomingConnection::OnClosed(const std::string& reason) {
  if (!reason.empty()) {
    const std::string name = peer_ ? peer_->id : "an unknown peer";
    context_->Log(logging::Level::kWarning,
                  Concat("closed the connection of ", name, " at ", remote_address(), ": ", reason),
                  Concat(was_lost() ? "lost" : "closed", " the connection of ", name));
  }
  if (id_) context_->events->Closed(id_, reason);
  owner_->Remove(this);
}

}  // namespace tidemark::net
