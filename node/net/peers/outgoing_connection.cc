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

constexpr size_t kMaxAheadOfNote = size_t{256} << 10;
// The frame sizes worth compressing. Smaller frames gain little, and larger ones would block this
// thread's other connections.
constexpr size_t kMinCompressed = size_t{4} << 10;
constexpr size_t kMaxCompressed = size_t{4} << 20;
// After a frame fails to compress, skip compression for this many frames.
constexpr int kFramesBetweenTries = 7;

}  // namespace

OutgoingConnection::OutgoingConnection(const IoContext& io, const PeerContext* context, Call call,
                                       int fd, std::string remote_address)
    : Connection(io, fd, NewConnectingTransport(fd, context->connect(fd)),
                 std::move(remote_address)),
      context_(context),
      call_(std::move(call)),
      waiting_(context->options.max_unsent_bytes) {}

void OutgoingConnection::OnBytes(std::string_view bytes) {
  if (answered_) return Close("it has sent a message on a connection for messages to it");
  received_.append(bytes);
  const absl::StatusOr<std::optional<ParsedHello>> parsed = ParseHello(received_);
  if (!parsed.ok())
    return Close(Concat("it does not answer like a node, but ", OneLine(received_, 300)));
  if (!*parsed) return;
  answered_ = true;
  std::string().swap(received_);
  const Hello& theirs = (**parsed).hello;
  context_->events->Answered(call_.id, theirs,
                             context_->CertificateProblem(transport(), theirs.node.id));
}

void OutgoingConnection::Send(const std::vector<server::PeerMessage>& messages, uint8_t version,
                              Duration delay) {
  TM_ASSERT(answered_);
  bool all_taken = true;
  for (const server::PeerMessage& message : messages) {
    if (waiting_.empty() && unsent_bytes() < kAheadInProcess) {
      AppendFrame(message, version, out());
    } else {
      all_taken = SendLater(message, version) && all_taken;
    }
  }
  if (!all_taken) {
    context_->Log(logging::Level::kWarning,
                  Concat(call_.hello.to, " has ", unsent_bytes() + waiting_.bytes(),
                         " bytes to read: further messages to it are dropped"),
                  Concat("slow peer ", call_.hello.to));
  }
  SendWaiting();
  if (delay == Duration()) {
    ++flushes_;
    return Flush();
  }
  io().loop->RunAfter(delay, [this, kept = shared_from_this(), before = flushes_] {
    if (flushes_ == before) Flush();
  });
}

void OutgoingConnection::SendNote(std::string_view text, uint8_t version) {
  TM_ASSERT(answered_);
  if (unsent_bytes() + waiting_.bytes() >= kMaxAheadOfNote) return;
  wire::AppendNote(text, version, out());
  Flush();
}

void OutgoingConnection::AppendFrame(const server::PeerMessage& message, uint8_t version,
                                     std::string* to) {
  const size_t begin = to->size();
  context_->frames.append(message, version, to);
  const auto* const append =
      std::get_if<raft::AppendEntries>(std::get_if<raft::Body>(&message.body));
  if (append == nullptr || to->size() - begin < kMinCompressed) return;
  // Compress only committed entries: compressing others would delay the writes that wait for them.
  const Index last = append->prev.index.Plus(append->entries.size());
  if (last <= append->commit_index) CompressCatchUp(begin, last, to);
}

void OutgoingConnection::CompressCatchUp(size_t begin, Index last, std::string* to) {
  const size_t plain = to->size() - begin;
  if (frames_until_compression_ > 0) {
    --frames_until_compression_;
  } else if (plain <= kMaxCompressed && !wire::CompressFrame(begin, to)) {
    frames_until_compression_ = kFramesBetweenTries;
  }
  if (!context_->on_catch_up) return;
  context_->core->Put([context = context_, last, plain, sent = to->size() - begin] {
    context->on_catch_up(last, plain, sent);
  });
}

// Skips a forwarded request or reply whose earlier copy is still queued. Nodes resend requests that
// time out, and a duplicate would only delay other messages.
bool OutgoingConnection::SendLater(const server::PeerMessage& message, uint8_t version) {
  const std::optional<ExchangeId> id = ExchangeOf(message.body);
  if (id && waiting_.Contains(*id)) return true;
  std::string frame;
  AppendFrame(message, version, &frame);
  const size_t bytes = frame.size();
  return waiting_.Add(id, bytes, std::move(frame));
}

void OutgoingConnection::SendWaiting() {
  while (!waiting_.empty() && unsent_bytes() < kAheadInProcess) out()->append(waiting_.TakeNext());
}

void OutgoingConnection::RecheckCertificate() {
  if (handshake_done() && !transport().CertificateStillValid()) {
    Close("its certificate is not accepted any more");
  }
}

void OutgoingConnection::OnClosed(const std::string& reason) {
  context_->events->Closed(call_.id, reason);
}

void Dialer::Start(Call call) {
  const Address address = call.address;
  io_.loop->Resolve(address, [self = shared_from_this(), call = std::move(call)](auto endpoints) {
    self->Connect(call, endpoints);
  });
}

void Dialer::Connect(Call call, const absl::StatusOr<std::vector<Endpoint>>& endpoints) {
  if (ended_) return;
  const auto fail = [&](const absl::Status& why) {
    context_->events->Closed(call.id, std::string(why.message()));
  };
  if (!endpoints.ok()) return fail(endpoints.status());
  // Sort the addresses, because DNS may return them in a different order each time. The preferred
  // address family stays first.
  std::vector<Endpoint> all = *endpoints;
  std::sort(all.begin(), all.end());
  std::stable_partition(all.begin(), all.end(), [&](const Endpoint& one) {
    return one.family() == endpoints->front().family();
  });
  const Endpoint& endpoint = all[call.endpoint % all.size()];
  const absl::StatusOr<int> fd = StartConnecting(endpoint);
  if (!fd.ok()) return fail(fd.status());
  const Duration liveness = context_->options.liveness;
  ConfigureSocket(*fd, {.idle = liveness, .unacknowledged = liveness});
  const Purpose purpose = call.hello.purpose;
  if (purpose == Purpose::kMessages) LimitUnsentBytes(*fd, kAheadInSystem);
  const uint64_t rate = context_->options.snapshot_bytes_per_s;
  if (purpose == Purpose::kSnapshots && rate > 0) LimitSendRate(*fd, rate);
  const auto connection = std::make_shared<OutgoingConnection>(io_, context_, std::move(call), *fd,
                                                               endpoint.ToString());
  connection_ = connection;
  connection->Start();
}

void Dialer::End() {
  ended_ = true;
  if (const auto open = connection()) open->Close("");
}

std::shared_ptr<OutgoingConnection> Dialer::connection() const {
  std::shared_ptr<OutgoingConnection> connection = connection_.lock();
  return connection != nullptr && connection->open() ? connection : nullptr;
}

}  // namespace tidemark::net
