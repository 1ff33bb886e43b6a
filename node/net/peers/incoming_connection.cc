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
constexpr Duration kIncomingLivenessTimeout = Duration::Millis(6'000);

}  // namespace

IncomingConnection::IncomingConnection(const IoContext& io, const PeerContext* context,
                                       IncomingConnections* owner, int fd,
                                       std::unique_ptr<Transport> transport,
                                       std::string initial_bytes)
    : Connection(io, fd, std::move(transport), RemoteEndpoint(fd).ToString()),
      context_(context),
      owner_(owner),
      mailbox_(owner->is_urgent_thread() ? context->urgent_mailbox : context->core_mailbox),
      opened_at_(Now()),
      partial_input_(std::move(initial_bytes)) {
  ConfigureSocket(
      fd, {.idle = context->options.liveness_timeout, .unacknowledged = kIncomingLivenessTimeout});
}

void IncomingConnection::OnBytes(std::string_view bytes) {
  const bool has_partial_input = !partial_input_.empty();
  if (has_partial_input) {
    partial_input_.append(bytes);
    bytes = partial_input_;
  }
  const size_t total_bytes = bytes.size();
  if (!peer_ && !bytes.empty()) ReadHello(&bytes);
  while (connection_id_ && !bytes.empty() && ReadFrame(&bytes)) continue;
  const size_t decoded_bytes = total_bytes - bytes.size() + std::exchange(decompressed_bytes_, 0);
  if (bytes.empty()) {
    std::string().swap(partial_input_);
  } else if (has_partial_input) {
    partial_input_.erase(0, partial_input_.size() - bytes.size());
  } else {
    partial_input_.assign(bytes);
  }
  mailbox_->Put(&messages_, decoded_bytes);
}

void IncomingConnection::ReadHello(std::string_view* bytes) {
  const absl::StatusOr<std::optional<ParsedHello>> parsed = ParseHello(*bytes);
  if (!parsed.ok()) {
    const std::string problem(parsed.status().message());
    const WrongProtocol wrong_protocol =
        DetectWrongProtocolAtPeerPort(*bytes, context_->options.ports)
            .value_or(WrongProtocol{problem, RefusalLine(problem)});
    out()->append(wrong_protocol.response);
    Flush();
    return Close(wrong_protocol.text);
  }
  if (!*parsed) return;
  Hello peer_hello = (**parsed).hello;
  if (peer_hello.purpose == ConnectionPurpose::kUrgent && !owner_->is_urgent_thread()) {
    return owner_->MoveToUrgentThread(this, Release(), std::string(*bytes));
  }
  bytes->remove_prefix((**parsed).bytes);
  peer_ = peer_hello.node;
  // If the peer advertises a wildcard address, substitute the IP address that it connected from.
  const absl::StatusOr<Address> advertised = ParseAddress(peer_hello.peer_address, kPeerPort);
  if (const Endpoint from = RemoteEndpoint(fd());
      advertised.ok() && IsWildcard(advertised->host) && from.size() > 0) {
    peer_hello.peer_address = from.WithPort(advertised->port).ToString();
  }
  context_->events->OnIncomingHello(
      {io().loop, std::static_pointer_cast<IncomingConnection>(shared_from_this())}, peer_hello,
      context_->CertificateProblem(transport(), peer_hello.node.id));
}

void IncomingConnection::SendHelloReply(const HelloReply& hello_reply) {
  TM_ASSERT(peer_ && !connection_id_);
  AppendHello(hello_reply.hello, out());
  connection_id_ = hello_reply.id;
  if (!connection_id_) {
    context_->Log(logging::Level::kWarning,
                  Concat("refused a connection of ", peer_->id, " at ", remote_address(), ": ",
                         hello_reply.hello.refusal),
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
  if (const std::optional<std::string_view> note = wire::DecodeNote(bytes->substr(0, *length))) {
    DeliverNote(*note);
    bytes->remove_prefix(*length);
    return true;
  }
  absl::StatusOr<server::PeerMessage> message = DecodeFrame(bytes->substr(0, *length));
  bytes->remove_prefix(*length);
  if (!message.ok()) {
    Close(std::string(message.status().message()));
    return false;
  }
  const std::string reason = ReasonToClose(*peer_, message->header, context_->join_cluster);
  if (!reason.empty()) {
    Close(reason);
    return false;
  }
  messages_.emplace_back(*std::move(message));
  return true;
}

absl::StatusOr<server::PeerMessage> IncomingConnection::DecodeFrame(std::string_view frame) {
  if (!wire::IsCompressed(frame)) return context_->frame_codec.decode(frame);
  const absl::StatusOr<std::string> decompressed =
      wire::DecompressFrame(frame, context_->limits->max_frame_bytes());
  if (!decompressed.ok()) return decompressed.status();
  decompressed_bytes_ += decompressed->size();
  return context_->frame_codec.decode(*decompressed);
}

// Passes a monitoring message to the server's step loop. Drops messages that are too large or too
// frequent, because the mailbox does not bound its tasks, and monitoring tolerates lost messages.
void IncomingConnection::DeliverNote(std::string_view note) {
  constexpr size_t kMaxNoteBytes = size_t{64} << 10;
  constexpr int kMaxNotesPerSecond = 16;
  if (!context_->on_note || note.size() > kMaxNoteBytes ||
      recent_note_count_ == kMaxNotesPerSecond) {
    return;
  }
  ++recent_note_count_;
  context_->core_mailbox->Put([context = context_, from = peer_->id, text = std::string(note)] {
    context->on_note(from, text);
  });
}

void IncomingConnection::RecheckCertificate() {
  if (handshake_done() && !transport().CertificateStillValid()) {
    Close("its certificate is not accepted any more");
  }
}

void IncomingConnection::CheckTimeouts(Time now) {
  recent_note_count_ = 0;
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
  if (connection_id_) context_->events->OnConnectionClosed(connection_id_, reason);
  owner_->Remove(this);
}

}  // namespace tidemark::net
