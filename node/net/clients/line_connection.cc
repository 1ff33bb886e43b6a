#include "node/net/clients/line_connection.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "absl/strings/str_join.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "common/json/parse.h"
#include "common/net/clock.h"
#include "node/net/clients/authorize.h"
#include "node/net/clients/client_connections.h"
#include "node/net/clients/compressed_reply.h"
#include "node/net/clients/refusal.h"
#include "protocol/error_phrases.h"
#include "protocol/reply_codec.h"

namespace tidemark::net {
namespace {

// A client may have as many open requests as would produce this many bytes of replies, from one up
// to `max_requests`.
constexpr size_t kOpenAnswerBytes = size_t{1} << 20;
constexpr int kMaxFailedAuthentications = 3;

protocol::Error ErrorOf(protocol::ErrorCode code, std::string text) {
  protocol::Error error;
  error.code = code;
  error.text = std::move(text);
  return error;
}

std::string Seconds(Duration span) { return Concat(span.ToMillis() / 1'000, " s"); }

}  // namespace

Protocol LineProtocol() {
  return {.serve = [](NewConnection accepted) {
    return std::make_shared<ClientConnection>(std::move(accepted));
  }};
}

ClientConnection::ClientConnection(NewConnection accepted)
    : ServedConnection(std::move(accepted)), lines_(owner()->limits().max_line_bytes()) {}

void ClientConnection::OnOpen() { rights_ = Rights(AccessWithoutToken()); }

// Long polls do not count towards MaxRequests(), or they would block all other requests. The server
// limits them separately.
bool ClientConnection::MustWait() const {
  return waits_after_failure_ || requests_.count() - requests_.waiting() >= MaxRequests() ||
         requests_.bytes() >= owner()->options().max_request_bytes || HasTooMuchToRead() ||
         owner()->core_is_busy();
}

size_t ClientConnection::MaxRequests() const {
  const ClientOptions& options = owner()->options();
  if (answer_bytes_ == 0) return std::min(options.first_requests, options.max_requests);
  return std::clamp(kOpenAnswerBytes / answer_bytes_, size_t{1}, options.max_requests);
}

bool ClientConnection::MayRead() const {
  return !awaits_turn() && (disconnects() || (!MustWait() && waiting_lines_.empty()));
}

void ClientConnection::OnBytes(std::string_view bytes) {
  if (disconnects()) return;
  TM_ASSERT(waiting_lines_.empty());
  if (!std::exchange(has_sent_, true)) {
    const ClientOptions& options = owner()->options();
    if (const auto wrong = WrongAtClientPort(bytes, options.node, options.ports)) {
      return TurnAway(*wrong);
    }
  }
  HandleLines(bytes);
  if (waiting_lines_.empty()) return;
  Flush();
  ContinueLater();
}

void ClientConnection::HandleLines(std::string_view bytes) {
  lines_.set_max_bytes(owner()->limits().max_line_bytes());
  lines_read_at_ = Now();
  bool line_ended = false;
  size_t left = owner()->options().max_lines_per_turn;
  while (open() && !disconnects() && !bytes.empty() && !MustWait() && left > 0) {
    const std::optional<LineSplitter::Line> line = lines_.Next(&bytes);
    if (!line) break;
    HandleLine(*line);
    line_ended = true;
    --left;
  }
  if (!disconnects()) waiting_lines_.assign(bytes);
  // Free the last line's buffer, which an idle connection would otherwise keep.
  std::string_view nothing;
  lines_.Next(&nothing);
  owner()->SubmitRequests();
  if (!lines_.within_line()) {
    line_begun_at_ = Time::Never();
  } else if (line_ended || line_begun_at_ == Time::Never()) {
    line_begun_at_ = Now();
  }
  owner()->UpdateBufferedBytes(this);
}

void ClientConnection::HandleLine(const LineSplitter::Line& line) {
  std::string_view text = line.text;
  if (text.starts_with(json::kByteOrderMark)) text.remove_prefix(json::kByteOrderMark.size());
  if (!line.truncated && wire::IsBlank(text)) return;
  wire::ClientLine decoded =
      wire::DecodeClientLine(text, line.truncated, owner()->gateway_options());
  const auto* const bad = std::get_if<wire::Refused>(&decoded.message);
  if (decoded.bare || bad == nullptr || bad->from) bare_ = decoded.bare;
  std::visit(Overloaded{[&](protocol::AuthRequest& auth) { Authenticate(auth); },
                        [&](protocol::ClientRequest& request) {
                          HandleRequest(line.text, decoded.dest, &request);
                        },
                        [&](wire::Refused& refused) { Refuse(refused); }},
             decoded.message);
}

void ClientConnection::HandleRequest(std::string_view line, const std::string& dest,
                                     protocol::ClientRequest* request) {
  const NodeId& node = owner()->options().node;
  if (owner()->finishing()) return Refuse({request->from, ShuttingDown(), ""});
  if (!dest.empty() && dest != node) {
    std::string text = wire::Misdirected(node, dest);
    return Refuse({request->from, ErrorOf(protocol::ErrorCode::kMalformed, text), text});
  }
  if (holder_) holder_->CountRequest();
  const Permission permission = Authorize(rights_, &request->body);
  if (!permission.allowed()) {
    Refuse({request->from, permission.error(), permission.refusal});
    if (!rights_.Allows(Access::kRead, "") && rights_.is_restricted()) AddPrefixes();
    return;
  }
  const auto* const changes = std::get_if<protocol::ChangesRequest>(&request->body);
  const auto* const feed = std::get_if<protocol::FeedRequest>(&request->body);
  const bool watches = changes != nullptr && changes->max_wait > Duration();
  const bool subscribes = feed != nullptr && feed->kind == protocol::FeedRequest::Kind::kSubscribe;
  const auto admission = watches || subscribes ? AdmissionClass::kWatch : AdmissionClass::kOrdinary;
  // At the connection limit, disconnect instead of replying to the request. If a connection replies
  // and then closes, a read replica of an earlier release also drops its subscription.
  if (!owner()->Admit(this, admission)) return Disconnect(owner()->TooManyConnections());
  watches_ = watches || (watches_ && feed == nullptr && requests_.waiting() > 0);
  if (subscribes) compresses_keys_ = feed->zstd;
  const bool waits = watches || feed != nullptr;
  const size_t place =
      requests_.Add({std::move(request->from.client), request->from.request, line.size(), bare_,
                     waits, CountedTypeOf(request->body), permission.hides_value, lines_read_at_});
  owner()->AddRequest(this, place, line.size(), std::move(*request));
}

void ClientConnection::Authenticate(const protocol::AuthRequest& auth) {
  const ClientOptions& options = owner()->options();
  if (options.tokens == nullptr) {
    const std::string text =
        Concat(options.node, " was started ", protocol::phrases::kWithoutTokens);
    return Refuse({auth.from, Denied(text), ""});
  }
  absl::StatusOr<Tokens::Holder> holder = options.tokens->Check(auth.token);
  if (holder.ok()) {
    holder_ = *std::move(holder);
    SetRights(holder_->rights);
    protocol::AppendAuthOk(options.node, TakeMsgId(bare_), auth.from, NameOf(rights_.access()),
                           out());
    return out()->push_back('\n');
  }
  // Disconnect instead of replying, because clients take any error in reply to `auth` as a denial.
  if (absl::IsUnavailable(holder.status())) return Disconnect(TokenError(holder.status()));
  const protocol::Error error = Denied(std::string(holder.status().message()));
  if (++failed_authentications_ == kMaxFailedAuthentications) return Disconnect(error);
  waits_after_failure_ = true;
  Refuse({auth.from, error, error.text});
}

void ClientConnection::RecheckAccess() {
  if (!open() || !handshake_done() || !owner()->options().authenticates()) return;
  if (!transport().CertificateStillValid()) return ShutOut(Revoked());
  if (!holder_) return;
  absl::StatusOr<Rights> rights = owner()->options().tokens->RightsOf(*holder_);
  if (!rights.ok()) return ShutOut(TokenError(rights.status()));
  if (rights->access() == Access::kNone) return ShutOut(Revoked());
  SetRights(*std::move(rights));
  Flush();
}

void ClientConnection::ShutOut(const protocol::Error& error) {
  rights_ = Rights();
  EndWaitingRequests(error);
  Disconnect(error);
}

void ClientConnection::SetRights(Rights rights) {
  const Rights former = std::exchange(rights_, std::move(rights));
  if (rights_.ReadsAllOf(former)) return;
  EndWaitingRequests(
      Denied("the rights of this connection were narrowed while the request waited"));
}

void ClientConnection::EndWaitingRequests(const protocol::Error& error) {
  for (const RequestTable::Request& request : requests_.EndWaiting()) {
    protocol::AppendReply(owner()->options().node, TakeMsgId(request.bare),
                          {{request.src, request.msg_id}, error}, /*stock=*/false, out());
    out()->push_back('\n');
  }
}

void ClientConnection::Refuse(const wire::Refused& refused) {
  if (!refused.log.empty()) LogRefused(refused.log);
  if (refused.from) {
    protocol::AppendReply(owner()->options().node, TakeMsgId(bare_), {*refused.from, refused.error},
                          /*stock=*/false, out());
  } else {
    protocol::AppendRefusal(TakeMsgId(bare_), refused.error, out());
  }
  out()->push_back('\n');
}

// Inserts the allowed key prefixes into the error that was just encoded. Only the connection knows
// them, so they are not a field of protocol::Error.
void ClientConnection::AddPrefixes() {
  using std::string_view_literals::operator""sv;
  const size_t end_of_body = out()->size() - (bare_ ? "}\n"sv : "}}\n"sv).size();
  out()->insert(end_of_body, Concat(R"(, "prefixes": [)",
                                    absl::StrJoin(rights_.Prefixes(Access::kRead), ", "), "]"));
}

std::optional<int64_t> ClientConnection::TakeMsgId(bool bare) {
  return bare ? std::nullopt : std::optional(next_msg_id_++);
}

void ClientConnection::AddReply(protocol::Reply&& reply) {
  RequestTable::Request request = requests_.Remove(static_cast<size_t>(reply.to.request));
  if (request.ended) return;
  if (request.hides_value) HideValue(&reply.body);
  owner()->CountReply(request.type, reply.body, request.read_at);
  reply.to.client = std::move(request.src);
  reply.to.request = request.msg_id;
  const size_t before = unsent_bytes();
  const size_t begin = out()->size();
  protocol::AppendReply(owner()->options().node, TakeMsgId(request.bare), reply, /*stock=*/false,
                        out());
  const auto* const page = std::get_if<protocol::FeedOk>(&reply.body);
  if (compresses_keys_ && page != nullptr && !page->keys.empty()) {
    CompressReply(request.msg_id, begin, out());
  }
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
  owner()->UpdateBufferedBytes(this);
  ContinueLater();
  ResumeReading();
}

// Schedules the handling of the buffered lines. Nothing else may trigger it: if all earlier lines
// were refused, no reply from the server will arrive.
void ClientConnection::ContinueLater() {
  if (!open() || waiting_lines_.empty() || MustWait()) return;
  PostContinue();
}

void ClientConnection::OnEndOfInput() {
  input_ended_ = true;
  lines_read_at_ = Now();
  // The last line may lack its newline.
  const std::optional<LineSplitter::Line> last = lines_.Last();
  if (last && !disconnects()) HandleLine(*last);
  line_begun_at_ = Time::Never();
  owner()->SubmitRequests();
  owner()->ClientLeft(number(), /*may_read=*/true);
  CloseIfDone();
}

void ClientConnection::CloseIfDone() {
  const bool answered = requests_.unanswered() == 0 && waiting_lines_.empty();
  if (!answered || !(input_ended_ || disconnects() || owner()->finishing())) return;
  if (const auto last = std::exchange(fatal_message_, std::nullopt)) AppendFatalMessage(*last);
  CloseWhenSent();
}

void ClientConnection::CheckTimeouts(Time now) {
  const ClientOptions& options = owner()->options();
  if (AwaitsHandshake(now)) return;
  // Restart the line timeout while reading is paused: the rest of the line may already be in the
  // socket.
  if (line_begun_at_ != Time::Never() && !MayRead()) line_begun_at_ = now;
  const int64_t extra_seconds = static_cast<int64_t>(lines_.buffered_bytes() >> 16);
  const Duration for_line{options.line_timeout.us + extra_seconds * 1'000'000};
  if (!disconnects() && line_begun_at_ != Time::Never() && now >= line_begun_at_ + for_line) {
    return Disconnect(ErrorOf(protocol::ErrorCode::kMalformed,
                              Concat("a line had no end after ", Seconds(for_line),
                                     ": it was ignored. A message must end with a newline")));
  }
  if (CloseIfItStaysSlow()) return;
  // Also call Continue() if replies are unsent: whether they block further requests depends on the
  // free memory, which may have changed.
  if (std::exchange(waits_after_failure_, false) || unsent_bytes() > 0) return Continue();
  owner()->UpdateBufferedBytes(this);
}

void ClientConnection::Disconnect(const protocol::Error& error) {
  if (!open() || disconnects()) return;
  NoteDisconnecting(error.text);
  fatal_message_ = error;
  waiting_lines_.clear();
  CloseIfDone();
  ResumeReading();
}

void ClientConnection::Drop(const protocol::Error& error) {
  if (!open()) return;
  if (handshake_done() && unsent_bytes() == 0) AppendFatalMessage(error);
  Close(error.text);
  if (!disconnects()) owner()->CountDisconnected();
}

void ClientConnection::AppendFatalMessage(const protocol::Error& error) {
  protocol::AppendRefusal(TakeMsgId(bare_), error, out());
  out()->push_back('\n');
  Flush();
}

}  // namespace tidemark::net
