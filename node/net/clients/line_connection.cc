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
#include "node/net/access/authorize.h"
#include "node/net/clients/client_connections.h"
#include "node/net/clients/compressed_reply.h"
#include "node/net/clients/refusal.h"
#include "protocol/error_phrases.h"
#include "protocol/reply_codec.h"

namespace tidemark::net {
namespace {

// A client may have as many pending requests as would produce this many bytes of replies, from one
// up to `max_requests`.
constexpr size_t kMaxPendingReplyBytes = size_t{1} << 20;
constexpr int kMaxFailedAuthentications = 3;

protocol::Error MakeError(protocol::ErrorCode code, std::string text) {
  protocol::Error error;
  error.code = code;
  error.text = std::move(text);
  return error;
}

std::string FormatSeconds(Duration span) { return Concat(span.ToMillis() / 1'000, " s"); }

}  // namespace

Protocol LineProtocol() {
  return {.make_connection = [](NewConnection accepted) {
    return std::make_shared<LineConnection>(std::move(accepted));
  }};
}

LineConnection::LineConnection(NewConnection accepted)
    : ServedConnection(std::move(accepted)), line_splitter_(owner()->limits().max_line_bytes()) {}

void LineConnection::OnOpen() { rights_ = Rights(AccessWithoutToken()); }

// Long polls do not count towards MaxPendingRequests(), or they would block all other requests. The
// server limits them separately.
bool LineConnection::ShouldPause() const {
  return is_paused_after_auth_failure_ ||
         requests_.count() - requests_.long_poll_count() >= MaxPendingRequests() ||
         requests_.bytes() >= owner()->options().max_request_bytes || IsOutputCongested() ||
         owner()->core_is_busy();
}

size_t LineConnection::MaxPendingRequests() const {
  const ClientOptions& options = owner()->options();
  if (estimated_reply_bytes_ == 0) {
    return std::min(options.initial_max_requests, options.max_requests);
  }
  return std::clamp(kMaxPendingReplyBytes / estimated_reply_bytes_, size_t{1},
                    options.max_requests);
}

bool LineConnection::MayRead() const {
  return !is_awaiting_read_turn() &&
         (is_disconnecting() || (!ShouldPause() && buffered_lines_.empty()));
}

void LineConnection::OnBytes(std::string_view bytes) {
  if (is_disconnecting()) return;
  TM_ASSERT(buffered_lines_.empty());
  if (!std::exchange(has_received_bytes_, true)) {
    const ClientOptions& options = owner()->options();
    if (const auto wrong_protocol =
            DetectWrongProtocolAtClientPort(bytes, options.node, options.ports)) {
      return RefuseWrongProtocol(*wrong_protocol);
    }
  }
  HandleLines(bytes);
  if (buffered_lines_.empty()) return;
  Flush();
  ScheduleBufferedLines();
}

void LineConnection::HandleLines(std::string_view bytes) {
  line_splitter_.set_max_bytes(owner()->limits().max_line_bytes());
  lines_read_at_ = Now();
  bool has_handled_line = false;
  size_t lines_left = owner()->options().max_lines_per_turn;
  while (open() && !is_disconnecting() && !bytes.empty() && !ShouldPause() && lines_left > 0) {
    const std::optional<LineSplitter::Line> line = line_splitter_.Next(&bytes);
    if (!line) break;
    HandleLine(*line);
    has_handled_line = true;
    --lines_left;
  }
  if (!is_disconnecting()) buffered_lines_.assign(bytes);
  // Free the last line's buffer, which an idle connection would otherwise keep.
  std::string_view nothing;
  line_splitter_.Next(&nothing);
  owner()->SubmitRequests();
  if (!line_splitter_.within_line()) {
    line_started_at_ = Time::Never();
  } else if (has_handled_line || line_started_at_ == Time::Never()) {
    line_started_at_ = Now();
  }
  owner()->UpdateBufferedBytes(this);
}

void LineConnection::HandleLine(const LineSplitter::Line& line) {
  std::string_view text = line.text;
  if (text.starts_with(json::kByteOrderMark)) text.remove_prefix(json::kByteOrderMark.size());
  if (!line.truncated && wire::IsBlank(text)) return;
  wire::ClientLine decoded =
      wire::DecodeClientLine(text, line.truncated, owner()->gateway_options());
  const auto* const refused_line = std::get_if<wire::LineRefusal>(&decoded.message);
  if (decoded.is_bare_body || refused_line == nullptr || refused_line->from) {
    last_line_was_bare_ = decoded.is_bare_body;
  }
  std::visit(Overloaded{[&](protocol::AuthRequest& auth) { Authenticate(auth); },
                        [&](protocol::ClientRequest& request) {
                          HandleRequest(line.text, decoded.dest, &request);
                        },
                        [&](wire::LineRefusal& refusal) { Refuse(refusal); }},
             decoded.message);
}

void LineConnection::HandleRequest(std::string_view line, const std::string& dest,
                                   protocol::ClientRequest* request) {
  const NodeId& node = owner()->options().node;
  if (owner()->is_shutting_down()) return Refuse({request->from, ShuttingDownError(), ""});
  if (!dest.empty() && dest != node) {
    std::string text = wire::WrongDestinationText(node, dest);
    return Refuse({request->from, MakeError(protocol::ErrorCode::kMalformed, text), text});
  }
  if (token_holder_) {
    token_holder_->CountRequest();
  } else if (const absl::Status status = CheckCertificateNotSuspended(); !status.ok()) {
    return Refuse({request->from, CredentialsError(status), ""});
  }
  const Permission permission = Authorize(rights_, &request->body);
  if (!permission.is_allowed()) {
    Refuse({request->from, permission.error(), permission.refusal});
    if (!rights_.Allows(Access::kRead, "") && rights_.is_restricted()) AppendAllowedPrefixes();
    return;
  }
  const auto* const changes = std::get_if<protocol::ChangesRequest>(&request->body);
  const auto* const feed = std::get_if<protocol::FeedRequest>(&request->body);
  const bool is_long_poll = changes != nullptr && changes->max_wait > Duration();
  const bool is_subscription =
      feed != nullptr && feed->kind == protocol::FeedRequest::Kind::kSubscribe;
  const auto admission_class =
      is_long_poll || is_subscription ? AdmissionClass::kWatch : AdmissionClass::kOrdinary;
  // At the connection limit, disconnect instead of replying to the request. If a connection replies
  // and then closes, a read replica of an earlier release also drops its subscription.
  if (!owner()->AdmitRequest(this, admission_class)) {
    return Disconnect(owner()->TooManyConnectionsError());
  }
  is_watching_ =
      is_long_poll || (is_watching_ && feed == nullptr && requests_.long_poll_count() > 0);
  if (is_subscription) should_compress_keys_ = feed->accepts_zstd;
  const bool is_long_running = is_long_poll || feed != nullptr;
  const size_t request_id =
      requests_.Add({std::move(request->from.client), request->from.msg_id, line.size(),
                     last_line_was_bare_, is_long_running, RequestTypeOf(request->body),
                     permission.should_hide_value, lines_read_at_});
  owner()->AddRequest(this, request_id, line.size(), std::move(*request));
}

void LineConnection::Authenticate(const protocol::AuthRequest& auth) {
  const ClientOptions& options = owner()->options();
  if (options.tokens == nullptr) {
    const std::string text =
        Concat(options.node, " was started ", protocol::phrases::kWithoutTokens);
    return Refuse({auth.from, AccessDeniedError(text), ""});
  }
  absl::StatusOr<Tokens::Holder> holder = options.tokens->Authenticate(auth.token);
  if (holder.ok()) {
    token_holder_ = *std::move(holder);
    SetRights(token_holder_->rights);
    protocol::AppendAuthOk(options.node, NextReplyMsgId(last_line_was_bare_), auth.from,
                           NameOf(rights_.access()), out());
    return out()->push_back('\n');
  }
  // Disconnect instead of replying, because clients take any error in reply to `auth` as a denial.
  if (absl::IsUnavailable(holder.status())) return Disconnect(CredentialsError(holder.status()));
  const protocol::Error error = AccessDeniedError(std::string(holder.status().message()));
  if (++failed_authentications_ == kMaxFailedAuthentications) return Disconnect(error);
  is_paused_after_auth_failure_ = true;
  Refuse({auth.from, error, error.text});
}

void LineConnection::RecheckAccess() {
  if (!open() || !handshake_done() || !owner()->options().requires_authentication()) return;
  if (!transport().CertificateStillValid()) return RevokeAndDisconnect(RevokedError());
  if (!token_holder_) {
    const absl::Status status = CheckCertificateNotSuspended();
    if (!status.ok()) RevokeAndDisconnect(CredentialsError(status));
    return;
  }
  absl::StatusOr<Rights> rights = owner()->options().tokens->RightsOf(*token_holder_);
  if (!rights.ok()) return RevokeAndDisconnect(CredentialsError(rights.status()));
  if (rights->access() == Access::kNone) return RevokeAndDisconnect(RevokedError());
  SetRights(*std::move(rights));
  Flush();
}

void LineConnection::RevokeAndDisconnect(const protocol::Error& error) {
  rights_ = Rights();
  FailLongPolls(error);
  Disconnect(error);
}

void LineConnection::SetRights(Rights rights) {
  const Rights old_rights = std::exchange(rights_, std::move(rights));
  if (rights_.CanReadAllOf(old_rights)) return;
  FailLongPolls(
      AccessDeniedError("the rights of this connection were narrowed while the request waited"));
}

void LineConnection::FailLongPolls(const protocol::Error& error) {
  for (const RequestTable::Request& request : requests_.MarkLongPollsFailed()) {
    protocol::AppendReply(owner()->options().node, NextReplyMsgId(request.is_bare),
                          {{request.src, request.msg_id}, error}, /*maelstrom_fields_only=*/false,
                          out());
    out()->push_back('\n');
  }
}

void LineConnection::Refuse(const wire::LineRefusal& refusal) {
  if (!refusal.log_text.empty()) RecordRefusal(refusal.log_text);
  if (refusal.from) {
    protocol::AppendReply(owner()->options().node, NextReplyMsgId(last_line_was_bare_),
                          {*refusal.from, refusal.error},
                          /*maelstrom_fields_only=*/false, out());
  } else {
    protocol::AppendConnectionError(NextReplyMsgId(last_line_was_bare_), refusal.error, out());
  }
  out()->push_back('\n');
}

// Inserts the allowed key prefixes into the error that was just encoded. Only the connection knows
// them, so they are not a field of protocol::Error.
void LineConnection::AppendAllowedPrefixes() {
  using std::string_view_literals::operator""sv;
  const size_t end_of_body = out()->size() - (last_line_was_bare_ ? "}\n"sv : "}}\n"sv).size();
  out()->insert(end_of_body,
                Concat(R"(, "prefixes": [)",
                       absl::StrJoin(rights_.GrantedPrefixes(Access::kRead), ", "), "]"));
}

std::optional<int64_t> LineConnection::NextReplyMsgId(bool is_bare) {
  return is_bare ? std::nullopt : std::optional(next_msg_id_++);
}

void LineConnection::AddReply(protocol::Reply&& reply) {
  RequestTable::Request request = requests_.Remove(static_cast<size_t>(reply.to.msg_id));
  if (request.has_failed) return;
  if (request.should_hide_value) HideValue(&reply.body);
  owner()->CountReply(request.type, reply.body, request.read_at);
  reply.to.client = std::move(request.src);
  reply.to.msg_id = request.msg_id;
  const size_t unsent_before = unsent_bytes();
  const size_t reply_offset = out()->size();
  protocol::AppendReply(owner()->options().node, NextReplyMsgId(request.is_bare), reply,
                        /*maelstrom_fields_only=*/false, out());
  const auto* const page = std::get_if<protocol::FeedOk>(&reply.body);
  if (should_compress_keys_ && page != nullptr && !page->keys.empty()) {
    CompressReply(request.msg_id, reply_offset, out());
  }
  out()->push_back('\n');
  estimated_reply_bytes_ =
      std::max(unsent_bytes() - unsent_before, estimated_reply_bytes_ - estimated_reply_bytes_ / 8);
}

void LineConnection::Continue() {
  Flush();
  if (open() && !buffered_lines_.empty() && !ShouldPause()) {
    const std::string lines = std::exchange(buffered_lines_, {});
    HandleLines(lines);
    Flush();
  }
  if (!open()) return;
  CloseIfDone();
  if (!open()) return;
  owner()->UpdateBufferedBytes(this);
  ScheduleBufferedLines();
  ResumeReading();
}

// Schedules the handling of the buffered lines. Nothing else may trigger it: if all earlier lines
// were refused, no reply from the server will arrive.
void LineConnection::ScheduleBufferedLines() {
  if (!open() || buffered_lines_.empty() || ShouldPause()) return;
  PostContinue();
}

void LineConnection::OnEndOfInput() {
  input_ended_ = true;
  lines_read_at_ = Now();
  // The last line may lack its newline.
  const std::optional<LineSplitter::Line> last_line = line_splitter_.Last();
  if (last_line && !is_disconnecting()) HandleLine(*last_line);
  line_started_at_ = Time::Never();
  owner()->SubmitRequests();
  owner()->NotifyClientLeft(connection_id(), /*can_read_replies=*/true);
  CloseIfDone();
}

void LineConnection::CloseIfDone() {
  const bool is_all_answered = requests_.unanswered_count() == 0 && buffered_lines_.empty();
  if (!is_all_answered || !(input_ended_ || is_disconnecting() || owner()->is_shutting_down())) {
    return;
  }
  if (const auto error = std::exchange(fatal_error_, std::nullopt)) SendFatalError(*error);
  CloseWhenSent();
}

void LineConnection::CheckTimeouts(Time now) {
  const ClientOptions& options = owner()->options();
  if (CheckHandshakePending(now)) return;
  // Restart the line timeout while reading is paused: the rest of the line may already be in the
  // socket.
  if (line_started_at_ != Time::Never() && !MayRead()) line_started_at_ = now;
  const int64_t extra_seconds = static_cast<int64_t>(line_splitter_.buffered_bytes() >> 16);
  const Duration line_timeout{options.line_timeout.us + extra_seconds * 1'000'000};
  if (!is_disconnecting() && line_started_at_ != Time::Never() &&
      now >= line_started_at_ + line_timeout) {
    return Disconnect(MakeError(protocol::ErrorCode::kMalformed,
                                Concat("a line had no end after ", FormatSeconds(line_timeout),
                                       ": it was ignored. A message must end with a newline")));
  }
  if (CloseIfNotReading()) return;
  // Also call Continue() if replies are unsent: whether they block further requests depends on the
  // free memory, which may have changed.
  if (std::exchange(is_paused_after_auth_failure_, false) || unsent_bytes() > 0) return Continue();
  owner()->UpdateBufferedBytes(this);
}

void LineConnection::Disconnect(const protocol::Error& error) {
  if (!open() || is_disconnecting()) return;
  MarkDisconnecting(error.text);
  fatal_error_ = error;
  buffered_lines_.clear();
  CloseIfDone();
  ResumeReading();
}

void LineConnection::Drop(const protocol::Error& error) {
  if (!open()) return;
  if (handshake_done() && unsent_bytes() == 0) SendFatalError(error);
  Close(error.text);
  if (!is_disconnecting()) owner()->CountDisconnected();
}

void LineConnection::SendFatalError(const protocol::Error& error) {
  protocol::AppendConnectionError(NextReplyMsgId(last_line_was_bare_), error, out());
  out()->push_back('\n');
  Flush();
}

}  // namespace tidemark::net
