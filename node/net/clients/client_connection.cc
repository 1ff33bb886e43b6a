#include "node/net/clients/client_connection.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "common/json/parse.h"
#include "common/net/clock.h"
#include "common/net/endpoint.h"
#include "node/net/clients/client_connections.h"
#include "node/net/clients/refusal.h"
#include "protocol/reply_codec.h"

namespace tidemark::net {
namespace {

// Nothing more is read from a client that has so many bytes to read itself.
constexpr size_t kMaxUnsentToRead = size_t{256} << 10;
// Clients may have as many requests open as these bytes of answers, and always one.
constexpr size_t kOpenAnswerBytes = size_t{1} << 20;
constexpr int kMaxFailedAuthentications = 3;

server::Error ErrorOf(server::ErrorCode code, std::string text) {
  server::Error error;
  error.code = code;
  error.text = std::move(text);
  return error;
}

server::Error Denied(std::string text) {
  server::Error error = ErrorOf(server::ErrorCode::kNotSupported, std::move(text));
  error.reason = server::Reason::kAccessDenied;
  return error;
}

server::Error ShuttingDown(const raft::NodeId& node) {
  server::Error error =
      ErrorOf(server::ErrorCode::kUnavailable,
              Concat(node, " is shutting down: nothing was done; ask another node"));
  error.reason = server::Reason::kOverloaded;
  error.retry_after_ms = 0;
  return error;
}

std::string Seconds(Duration span) { return Concat(span.ToMillis() / 1'000, " s"); }

}  // namespace

ClientConnection::ClientConnection(ClientConnections* owner, uint64_t number, int fd,
                                   std::unique_ptr<Transport> transport)
    : Connection(owner->io(), fd, std::move(transport), RemoteEndpoint(fd).ToString()),
      owner_(owner),
      number_(number),
      opened_at_(Now()),
      lines_(owner->limits().max_line_bytes()) {}

void ClientConnection::OnOpen() {
  access_ = owner_->options().authenticates() ? AccessOfCertificate(transport().CertificateUris())
                                              : Access::kAdmin;
}

// The node limits the requests that wait for changes. Here they would hold up all others.
bool ClientConnection::MustWait() const {
  return waits_after_failure_ || requests_.count() - requests_.waiting() >= MaxRequests() ||
         requests_.bytes() >= owner_->options().max_request_bytes ||
         unsent_bytes() >= kMaxUnsentToRead;
}

size_t ClientConnection::MaxRequests() const {
  const ClientOptions& options = owner_->options();
  if (answer_bytes_ == 0) return std::min(options.first_requests, options.max_requests);
  return std::clamp(kOpenAnswerBytes / answer_bytes_, size_t{1}, options.max_requests);
}

bool ClientConnection::MayRead() const {
  return disconnects_ || (!MustWait() && waiting_lines_.empty() && !owner_->core_is_busy());
}

void ClientConnection::OnBytes(std::string_view bytes) {
  if (disconnects_) return;
  TM_ASSERT(waiting_lines_.empty());
  if (!std::exchange(has_sent_, true)) {
    const Stranger stranger = StrangerWith(bytes, owner_->options().node);
    if (!stranger.text.empty()) {
      return Disconnect(ErrorOf(server::ErrorCode::kNotSupported, stranger.text), stranger.header);
    }
  }
  HandleLines(bytes);
  if (waiting_lines_.empty()) return;
  Flush();
  ContinueLater();
}

void ClientConnection::HandleLines(std::string_view bytes) {
  lines_.set_max_bytes(owner_->limits().max_line_bytes());
  bool line_ended = false;
  size_t left = owner_->options().max_lines_per_turn;
  while (open() && !disconnects_ && !bytes.empty() && !MustWait() && left > 0) {
    const std::optional<LineSplitter::Line> line = lines_.Next(&bytes);
    if (!line) break;
    HandleLine(*line);
    line_ended = true;
    --left;
  }
  if (!disconnects_) waiting_lines_.assign(bytes);
  owner_->SubmitRequests();
  if (!lines_.within_line()) {
    line_begun_at_ = Time::Never();
  } else if (line_ended || line_begun_at_ == Time::Never()) {
    line_begun_at_ = Now();
  }
  owner_->UpdateBufferedBytes(this);
}

void ClientConnection::HandleLine(const LineSplitter::Line& line) {
  std::string_view text = line.text;
  if (text.starts_with(wire::kByteOrderMark)) text.remove_prefix(wire::kByteOrderMark.size());
  if (!line.truncated && wire::IsBlank(text)) return;
  wire::ClientLine decoded =
      wire::DecodeClientLine(text, line.truncated, owner_->gateway_options());
  const auto* const bad = std::get_if<wire::Refused>(&decoded.message);
  if (decoded.bare || bad == nullptr || bad->from) bare_ = decoded.bare;
  std::visit(Overloaded{[&](wire::AuthRequest& auth) { Authenticate(auth); },
                        [&](server::ClientRequest& request) {
                          HandleRequest(line.text, decoded.dest, &request);
                        },
                        [&](wire::Refused& refused) { Refuse(refused); }},
             decoded.message);
}

void ClientConnection::HandleRequest(std::string_view line, const std::string& dest,
                                     server::ClientRequest* request) {
  const raft::NodeId& node = owner_->options().node;
  if (owner_->finishing()) return Refuse({request->from, ShuttingDown(node), ""});
  if (!dest.empty() && dest != node) {
    std::string text = wire::Misdirected(node, dest);
    return Refuse({request->from, ErrorOf(server::ErrorCode::kMalformed, text), text});
  }
  if (const Access required = RequiredFor(request->body); access_ < required) {
    std::string text = Concat("this request needs the access \"", NameOf(required),
                              "\", and this connection has \"", NameOf(access_),
                              "\": authenticate with a token or a certificate that has it");
    return Refuse({request->from, Denied(text), text});
  }
  const auto* const changes = std::get_if<server::ChangesRequest>(&request->body);
  const bool waits = changes != nullptr && changes->max_wait > Duration();
  const size_t number = requests_.Add(
      {std::move(request->from.client), request->from.request, line.size(), bare_, waits});
  owner_->AddRequest(number_, number, line.size(), std::move(*request));
}

void ClientConnection::Authenticate(const wire::AuthRequest& auth) {
  const ClientOptions& options = owner_->options();
  if (options.tokens == nullptr) {
    return Refuse({auth.from, Denied(Concat(options.node, " was started without --tokens")), ""});
  }
  if (std::optional<Tokens::Holder> holder = options.tokens->Check(auth.token)) {
    holder_ = std::move(holder);
    access_ = holder_->access;
    wire::AppendAuthOk(options.node, TakeMsgId(bare_), auth.from, NameOf(access_), out());
    return out()->push_back('\n');
  }
  constexpr std::string_view kText = "the token is not valid";
  const server::Error error = Denied(std::string(kText));
  if (++failed_authentications_ == kMaxFailedAuthentications) return Disconnect(error);
  waits_after_failure_ = true;
  Refuse({auth.from, error, std::string(kText)});
}

void ClientConnection::RecheckAccess() {
  if (!open() || !handshake_done() || !owner_->options().authenticates()) return;
  if (holder_) access_ = owner_->options().tokens->AccessOf(*holder_);
  const bool revoked =
      (holder_ && access_ == Access::kNone) || !transport().CertificateStillValid();
  if (revoked) {
    Disconnect(Denied("the token or certificate of this client is not accepted any more"));
  }
}

void ClientConnection::Refuse(const wire::Refused& refused) {
  if (!refused.log.empty()) {
    owner_->CountRefusedLine();
    owner_->Log(log::Level::kWarning, Concat(remote_address(), ": ", refused.log), "refused");
  }
  if (refused.from) {
    wire::AppendReply(owner_->options().node, TakeMsgId(bare_), {*refused.from, refused.error},
                      /*stock=*/false, out());
  } else {
    wire::AppendRefusal(TakeMsgId(bare_), refused.error, out());
  }
  out()->push_back('\n');
}

std::optional<int64_t> ClientConnection::TakeMsgId(bool bare) {
  return bare ? std::nullopt : std::optional(next_msg_id_++);
}

void ClientConnection::AddReply(server::Reply reply) {
  RequestTable::Request request = requests_.Remove(static_cast<size_t>(reply.to.request));
  reply.to.client = std::move(request.src);
  reply.to.request = request.msg_id;
  const size_t before = unsent_bytes();
  wire::AppendReply(owner_->options().node, TakeMsgId(request.bare), reply, /*stock=*/false, out());
  out()->push_back('\n');
  answer_bytes_ = std::max(unsent_bytes() - before, answer_bytes_ - answer_bytes_ / 8);
}

void ClientConnection::Continue() {
  Flush();
  if (open() && !waiting_lines_.empty() && !MustWait()) {
    const std::string lines = std::exchange(waiting_lines_, {});
    HandleLines(lines);
    Flush();
  }
  if (!open()) return;
  CloseIfDone();
  if (!open()) return;
  owner_->UpdateBufferedBytes(this);
  ContinueLater();
  ResumeReading();
}

// Refused lines are answered at once. If these answers have been sent, nothing else continues.
void ClientConnection::ContinueLater() {
  if (!open() || waiting_lines_.empty() || MustWait()) return;
  if (std::exchange(continues_later_, true)) return;
  owner_->io().loop->Post([self = shared_from_this(), this] {
    continues_later_ = false;
    if (open()) Continue();
  });
}

void ClientConnection::OnEndOfInput() {
  input_ended_ = true;
  // The last line may lack its newline.
  const std::optional<LineSplitter::Line> last = lines_.Last();
  if (last && !disconnects_) HandleLine(*last);
  line_begun_at_ = Time::Never();
  owner_->SubmitRequests();
  CloseIfDone();
}

void ClientConnection::CloseIfDone() {
  const bool answered = requests_.count() == 0 && waiting_lines_.empty();
  if (!answered || !(input_ended_ || disconnects_ || owner_->finishing())) return;
  if (const auto last = std::exchange(last_words_, std::nullopt)) {
    AppendLastWords(last->first, last->second);
  }
  CloseWhenSent();
}

void ClientConnection::CheckTimeouts(Time now) {
  const ClientOptions& options = owner_->options();
  if (!handshake_done()) {
    if (now < opened_at_ + options.handshake_timeout) return;
    return Close(Concat("its handshake has taken more than ", Seconds(options.handshake_timeout)));
  }
  // The time does not count in which nothing was read: the rest of the line may have come long ago.
  if (line_begun_at_ != Time::Never() && !MayRead()) line_begun_at_ = now;
  const int64_t extra_seconds = static_cast<int64_t>(lines_.buffered_bytes() >> 16);
  const Duration for_line{options.line_timeout.us + extra_seconds * 1'000'000};
  if (!disconnects_ && line_begun_at_ != Time::Never() && now >= line_begun_at_ + for_line) {
    return Disconnect(ErrorOf(server::ErrorCode::kMalformed,
                              Concat("a line had no end after ", Seconds(for_line),
                                     ": it was ignored. A message must end with a newline")));
  }
  if (StaysSlow()) {
    Close(Concat("it does not read its answers, and ", unsent_bytes(), " bytes wait for it"));
    if (!disconnects_) owner_->CountDisconnected();
    return;
  }
  if (std::exchange(waits_after_failure_, false)) return Continue();
  owner_->UpdateBufferedBytes(this);
}

// A client that has asked for a lot needs some time to read it, above all on a slow link. It has to
// be as fast as a long line must be.
bool ClientConnection::StaysSlow() {
  constexpr size_t kLeastBytesPerSecond = size_t{64} << 10;
  const bool too_much = unsent_bytes() > owner_->limits().max_unread_bytes();
  const size_t unread = too_much ? unsent_bytes() + UndeliveredBytes(fd()) : 0;
  const size_t before = std::exchange(too_much_unread_, unread);
  return too_much && before > 0 && unread + kLeastBytesPerSecond > before;
}

void ClientConnection::Disconnect(const server::Error& error, std::string_view header) {
  if (!open() || std::exchange(disconnects_, true)) return;
  LogDisconnected(error.text);
  owner_->CountDisconnected();
  last_words_.emplace(error, header);
  waiting_lines_.clear();
  CloseIfDone();
  ResumeReading();
}

void ClientConnection::Drop(const server::Error& error) {
  if (!open()) return;
  if (handshake_done() && unsent_bytes() == 0) AppendLastWords(error, "");
  Close(error.text);
  if (!disconnects_) owner_->CountDisconnected();
}

void ClientConnection::AppendLastWords(const server::Error& error, std::string_view header) {
  out()->append(header);
  wire::AppendRefusal(TakeMsgId(bare_), error, out());
  out()->push_back('\n');
  Flush();
}

void ClientConnection::LogDisconnected(const std::string& reason) {
  owner_->Log(log::Level::kWarning,
              Concat("disconnected the client at ", remote_address(), ": ", reason),
              was_lost() ? "lost" : "disconnected");
}

void ClientConnection::CloseSocket(int fd) { owner_->Linger(fd); }

void ClientConnection::OnClosed(const std::string& reason) {
  if (!reason.empty() && !disconnects_) LogDisconnected(reason);
  owner_->Remove(this);
}

}  // namespace tidemark::net
