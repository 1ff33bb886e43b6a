#include "node/net/peers/outgoing_connection.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/net/endpoint.h"
#include "common/text/one_line.h"

namespace tidemark::net {
namespace {

constexpr size_t kMaxBacklogBytesForNote = size_t{256} << 10;
// The frame sizes worth compressing. Smaller frames gain little, and larger ones would block this
// thread's other connections.
constexpr size_t kMinFrameBytesToCompress = size_t{4} << 10;
constexpr size_t kMaxFrameBytesToCompress = size_t{4} << 20;
// After a frame fails to compress, skip compression for this many frames.
constexpr int kFramesBetweenCompressionTries = 7;

}  // namespace

OutgoingConnection::OutgoingConnection(const IoContext& io, const PeerContext* context,
                                       DialRequest dial, int fd, std::string remote_address)
    : Connection(io, fd, NewConnectingTransport(fd, context->connect_transport(fd)),
                 std::move(remote_address)),
      context_(context),
      dial_(std::move(dial)),
      queued_frames_(context->options.max_unsent_bytes) {}

void OutgoingConnection::OnBytes(std::string_view bytes) {
  if (has_received_hello_) return Close("it has sent a message on a connection for messages to it");
  partial_hello_.append(bytes);
  const absl::StatusOr<std::optional<ParsedHello>> parsed = ParseHello(partial_hello_);
  if (!parsed.ok()) {
    return Close(Concat("it does not answer like a node, but ", OneLine(partial_hello_, 300)));
  }
  if (!*parsed) return;
  has_received_hello_ = true;
  std::string().swap(partial_hello_);
  const Hello& peer_hello = (**parsed).hello;
  context_->events->OnHelloReply(dial_.id, peer_hello,
                                 context_->CertificateProblem(transport(), peer_hello.node.id));
}

void OutgoingConnection::Send(const std::vector<server::PeerMessage>& messages, uint8_t version,
                              Duration delay) {
  TM_ASSERT(has_received_hello_);
  bool all_queued = true;
  for (const server::PeerMessage& message : messages) {
    if (queued_frames_.empty() && unsent_bytes() < kMaxWriteBufferBytes) {
      AppendFrame(message, version, out());
    } else {
      all_queued = Enqueue(message, version) && all_queued;
    }
  }
  if (!all_queued) {
    context_->Log(logging::Level::kWarning,
                  Concat(dial_.hello.to, " has ", unsent_bytes() + queued_frames_.bytes(),
                         " bytes to read: further messages to it are dropped"),
                  Concat("slow peer ", dial_.hello.to));
  }
  DrainQueue();
  if (delay == Duration()) {
    ++flush_count_;
    return Flush();
  }
  io().loop->RunAfter(delay, [this, self = shared_from_this(), flush_count_before = flush_count_] {
    if (flush_count_ == flush_count_before) Flush();
  });
}

void OutgoingConnection::SendNote(std::string_view text, uint8_t version) {
  TM_ASSERT(has_received_hello_);
  if (unsent_bytes() + queued_frames_.bytes() >= kMaxBacklogBytesForNote) return;
  wire::AppendNote(text, version, out());
  Flush();
}

void OutgoingConnection::AppendFrame(const server::PeerMessage& message, uint8_t version,
                                     std::string* buffer) {
  const size_t begin = buffer->size();
  context_->frame_codec.append(message, version, buffer);
  const auto* const append =
      std::get_if<raft::AppendEntries>(std::get_if<raft::Body>(&message.body));
  if (append == nullptr || buffer->size() - begin < kMinFrameBytesToCompress) return;
  // Compress only committed entries: compressing others would delay the writes that wait for them.
  const Index last_index = append->prev.index.Plus(append->entries.size());
  if (last_index <= append->commit_index) CompressCatchUpFrame(begin, last_index, buffer);
}

void OutgoingConnection::CompressCatchUpFrame(size_t frame_offset, Index last_index,
                                              std::string* buffer) {
  const size_t uncompressed_bytes = buffer->size() - frame_offset;
  if (frames_until_compression_ > 0) {
    --frames_until_compression_;
  } else if (uncompressed_bytes <= kMaxFrameBytesToCompress &&
             !wire::CompressFrame(frame_offset, buffer)) {
    frames_until_compression_ = kFramesBetweenCompressionTries;
  }
  if (!context_->on_catch_up) return;
  context_->core_mailbox->Put([context = context_, last_index, uncompressed_bytes,
                               sent_bytes = buffer->size() - frame_offset] {
    context->on_catch_up(last_index, uncompressed_bytes, sent_bytes);
  });
}

// Skips a forwarded request or reply whose earlier copy is still queued. Nodes resend requests that
// time out, and a duplicate would only delay other messages.
bool OutgoingConnection::Enqueue(const server::PeerMessage& message, uint8_t version) {
  const std::optional<ForwardId> id = ForwardIdOf(message.body);
  if (id && queued_frames_.Contains(*id)) return true;
  std::string frame;
  AppendFrame(message, version, &frame);
  const size_t bytes = frame.size();
  return queued_frames_.Add(id, bytes, std::move(frame));
}

void OutgoingConnection::DrainQueue() {
  while (!queued_frames_.empty() && unsent_bytes() < kMaxWriteBufferBytes) {
    out()->append(queued_frames_.TakeNext());
  }
}

void OutgoingConnection::RecheckCertificate() {
  if (handshake_done() && !transport().CertificateStillValid()) {
    Close("its certificate is not accepted any more");
  }
}

void OutgoingConnection::OnClosed(const std::string& reason) {
  context_->events->OnConnectionClosed(dial_.id, reason);
}

void Dialer::Start(DialRequest dial) {
  const Address address = dial.address;
  io_.loop->Resolve(address, [self = shared_from_this(), dial = std::move(dial)](auto endpoints) {
    self->Connect(dial, endpoints);
  });
}

void Dialer::Connect(DialRequest dial, const absl::StatusOr<std::vector<Endpoint>>& endpoints) {
  if (is_closed_) return;
  const auto fail = [&](const absl::Status& reason) {
    context_->events->OnConnectionClosed(dial.id, std::string(reason.message()));
  };
  if (!endpoints.ok()) return fail(endpoints.status());
  // Sort the addresses, because DNS may return them in a different order each time. The preferred
  // address family stays first.
  std::vector<Endpoint> sorted = *endpoints;
  std::ranges::sort(sorted, std::less());
  std::ranges::stable_partition(sorted, [&](const Endpoint& candidate) {
    return candidate.family() == endpoints->front().family();
  });
  const Endpoint& endpoint = sorted[dial.endpoint_index % sorted.size()];
  const absl::StatusOr<int> fd = StartConnecting(endpoint);
  if (!fd.ok()) return fail(fd.status());
  const Duration liveness = context_->options.liveness_timeout;
  ConfigureSocket(*fd, {.idle = liveness, .unacknowledged = liveness});
  const ConnectionPurpose purpose = dial.hello.purpose;
  if (purpose == ConnectionPurpose::kMessages) LimitUnsentBytes(*fd, kMaxSocketBufferBytes);
  const uint64_t rate = context_->options.snapshot_bytes_per_s;
  if (purpose == ConnectionPurpose::kSnapshots && rate > 0) LimitSendRate(*fd, rate);
  const auto connection = std::make_shared<OutgoingConnection>(io_, context_, std::move(dial), *fd,
                                                               endpoint.ToString());
  connection_ = connection;
  connection->Start();
}

void Dialer::Close() {
  is_closed_ = true;
  if (const auto open_connection = connection()) open_connection->Close("");
}

std::shared_ptr<OutgoingConnection> Dialer::connection() const {
  std::shared_ptr<OutgoingConnection> connection = connection_.lock();
  return connection != nullptr && connection->open() ? connection : nullptr;
}

}  // namespace tidemark::net
