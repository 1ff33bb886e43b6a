#include "node/net/clients/http_connection.h"

#include <ctime>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "common/base/random.h"
#include "common/net/clock.h"
#include "common/net/endpoint.h"
#include "node/net/clients/client_connections.h"
#include "node/net/clients/refusal.h"
#include "node/net/http/header_values.h"
#include "node/net/http/http_session.h"

namespace tidemark::http {
namespace {

// Compares in constant time. A proxy sends many clients' tokens over one connection, so timing
// could leak one client's token to another.
bool ConstantTimeEquals(std::string_view a, std::string_view b) {
  if (a.size() != b.size()) return false;
  int difference = 0;
  for (size_t i = 0; i < a.size(); ++i) difference |= a[i] ^ b[i];
  return difference == 0;
}

// Output of this size or more is tracked until it is delivered. Smaller output fits into the
// receiver's socket buffer, even if the client does not read.
constexpr size_t kLargeOutputBytes = size_t{32} << 10;

std::string_view CurrentDate() {
  thread_local time_t cached_time = 0;
  thread_local std::string cached_date;
  if (const time_t now = time(nullptr); now != cached_time) {
    cached_date =
        absl::FormatTime("%a, %d %b %Y %H:%M:%S GMT", absl::FromTimeT(now), absl::UTCTimeZone());
    cached_time = now;
  }
  return cached_date;
}

// Returns when to ask the client to reconnect. Jitter keeps connections that were opened together
// from reconnecting together.
Time RetirementTime(Time opened_at, Duration max_age) {
  if (max_age == Duration()) return Time::Never();
  Random random(static_cast<uint64_t>(opened_at.us));
  return opened_at + Duration{random.Between(max_age.us / 2, max_age.us)};
}

class HttpConnection final : public net::ServedConnection, private Channel {
 public:
  HttpConnection(net::NewConnection accepted, const HttpConfig* http_config)
      : ServedConnection(std::move(accepted)),
        http_session_(http_config, this),
        retires_at_(RetirementTime(opened_at(), http_config->max_connection_age)) {}

  void AddReply(protocol::Reply&& reply) override {
    owner()->CountReply(request_type_, reply.body, submitted_at_);
    http_session_.OnReply(std::move(reply));
  }

  void Continue() override {
    if (!open()) return;
    if (owner()->is_shutting_down()) http_session_.BeginShutdown(ProblemOf(ShuttingDownError()));
    const bool stopped_for_congestion = http_session_.Process();
    if (std::exchange(has_unsubmitted_request_, false)) owner()->SubmitRequests();
    has_large_output_ |= unsent_bytes() >= kLargeOutputBytes;
    Flush();
    if (http_session_.is_finished() && !ShouldDelayClose()) CloseWhenSent();
    if (!open()) return;
    owner()->UpdateBufferedBytes(this);
    if (stopped_for_congestion && !IsCongested()) PostContinue();
    ResumeReading();
  }

  void CheckTimeouts(Time now) override {
    if (CheckHandshakePending(now) || CloseIfNotReading()) return;
    CheckDeliveryProgress();
    if (http_session_.CheckTimeouts(now, MayRead())) return Continue();
    Close(unsent_bytes() == 0 ? "" : "it does not read its answers");
  }

  void RecheckAccess() override {
    if (!open() || !handshake_done() || !owner()->options().requires_authentication()) return;
    bool were_rights_narrowed = false;
    absl::Status status;
    if (!token_holder_) {
      status = CheckCertificateNotSuspended();
      were_rights_narrowed = !status.ok();
    } else {
      const absl::StatusOr<net::Rights> rights =
          owner()->options().tokens->RightsOf(*token_holder_);
      status = rights.status();
      const net::Rights new_rights = rights.value_or(net::Rights());
      const net::Rights old_rights = std::exchange(token_holder_->rights, new_rights);
      were_rights_narrowed = !rights.ok() || new_rights.access() < old_rights.access() ||
                             !new_rights.CanReadAllOf(old_rights);
    }
    if (were_rights_narrowed) token_holder_.reset();
    const bool is_certificate_valid = transport().CertificateStillValid();
    // Narrowed rights matter only for a response in progress: the next request is checked anyway.
    if (is_certificate_valid && !(were_rights_narrowed && http_session_.is_answering())) return;
    http_session_.RevokeAccess(
        is_certificate_valid && absl::IsUnavailable(status)
            ? ProblemOf(CredentialsError(status))
            : Problem{401, RevokedError(), were_rights_narrowed ? "invalid_token" : ""});
    Continue();
  }

  void Drop(const protocol::Error& error) override {
    if (!open()) return;
    // Do not send the error while a request is pending: the error would say that the request had no
    // effect, but the request may still take effect.
    if (handshake_done() && unsent_bytes() == 0 && !http_session_.is_answering() &&
        !http_session_.is_finished()) {
      out()->append(ClosingResponse(ProblemOf(error)));
      Flush();
    }
    // This connection is beyond the limit, which was already logged when it was accepted.
    if (is_spare()) return Close("");
    Close(error.text);
    owner()->CountDisconnected();
  }

  size_t buffered_bytes() const override { return http_session_.buffered_bytes() + unsent_bytes(); }
  bool has_pending_request() const override {
    return http_session_.is_answering() || http_session_.is_receiving() || has_large_output_;
  }
  bool is_watcher() const override { return is_watching_ && !http_session_.is_receiving(); }

 private:
  // Resets the idle timer if the kernel's send queue has changed. Waiting for the socket to become
  // writable is not enough: that needs a third of its buffer free, which can take a slow reader
  // minutes.
  void CheckDeliveryProgress() {
    if (unsent_bytes() == 0 && !has_large_output_) return;
    const size_t undelivered = net::UndeliveredBytes(fd());
    if (undelivered != std::exchange(undelivered_bytes_, undelivered)) http_session_.OnOutputSent();
    has_large_output_ = unsent_bytes() + undelivered > 0;
  }

  // Returns whether to delay the close until the output is delivered. The kernel soon abandons a
  // closed socket with a slow reader, and drops its data.
  bool ShouldDelayClose() const {
    return open() && has_large_output_ && !owner()->is_shutting_down() &&
           unsent_bytes() + net::UndeliveredBytes(fd()) > 0;
  }

  // Overrides of Connection.
  void OnOpen() override { access_without_token_ = AccessWithoutToken(); }
  void OnBytes(std::string_view bytes) override {
    if (!std::exchange(has_received_bytes_, true)) {
      const auto wrong_protocol =
          net::DetectWrongProtocolAtHttpPort(bytes, owner()->options().ports);
      if (wrong_protocol) return RefuseWrongProtocol(*wrong_protocol);
    }
    if (retires_at_ != Time::Never() && net::Now() >= retires_at_) http_session_.RetireConnection();
    http_session_.OnBytesReceived(bytes);
    Continue();
  }
  void OnEndOfInput() override {
    http_session_.OnEndOfInput();
    Continue();
    owner()->NotifyClientLeft(connection_id(), /*can_read_replies=*/true);
  }
  void OnSent() override {
    http_session_.OnOutputSent();
    Continue();
  }
  // Keeps reading during a request too, to notice if the client disconnects.
  bool MayRead() const override {
    return http_session_.wants_input() && !is_awaiting_read_turn() && !owner()->core_is_busy();
  }

  bool ClientMayBeSending() const override { return http_session_.ended_mid_request(); }

  // Overrides of Channel.
  std::string* Output() override { return out(); }
  bool IsCongested() const override {
    return IsOutputCongested(http_session_.is_streaming_events());
  }
  uint64_t MaxBodyBytes() const override { return owner()->limits().max_line_bytes(); }
  std::string_view DateHeader() const override { return CurrentDate(); }

  std::optional<Problem> CheckAdmission(net::AdmissionClass admission_class) override {
    is_watching_ = admission_class == net::AdmissionClass::kWatch;
    const bool is_admitted = owner()->AdmitRequest(this, admission_class);
    if (is_spare()) http_session_.CloseAfterResponse();
    if (is_admitted) return std::nullopt;
    return ProblemOf(owner()->TooManyConnectionsError());
  }

  absl::StatusOr<net::Rights> Authenticate(std::optional<std::string_view> authorization) override {
    const net::Tokens* const tokens = owner()->options().tokens;
    if (tokens == nullptr || !authorization) {
      token_holder_.reset();
      if (absl::Status status = CheckCertificateNotSuspended(); !status.ok()) return status;
      return net::Rights(access_without_token_);
    }
    if (!token_holder_ || !ConstantTimeEquals(*authorization, authorization_)) {
      std::string_view token = *authorization;
      token_holder_.reset();
      if (!EqualsIgnoreCase(TakeUntil(' ', &token), "Bearer")) {
        return absl::UnauthenticatedError("");
      }
      absl::StatusOr<net::Tokens::Holder> holder = tokens->Authenticate(TrimSpaces(token));
      if (!holder.ok()) return holder.status();
      token_holder_ = *std::move(holder);
      authorization_ = *authorization;
    }
    token_holder_->CountRequest();
    is_counted_for_token_ = true;
    return token_holder_->rights;
  }

  void Submit(protocol::ClientRequest&& request, size_t bytes) override {
    request_type_ = net::RequestTypeOf(request.body);
    submitted_at_ = net::Now();
    // Count each poll of an event stream as a use of the access token. Otherwise a token with one
    // long-lived stream would look unused.
    const bool continues_stream =
        !std::exchange(is_counted_for_token_, false) && request_type_ == net::RequestType::kChanges;
    if (continues_stream && token_holder_) token_holder_->CountRequest();
    owner()->AddRequest(this, /*request_id=*/0, bytes, std::move(request));
    has_unsubmitted_request_ = true;
  }

  ResumeCallback MakeResumeCallback() override {
    return [loop = io().loop, weak = weak_from_this(), this](Continuation continuation) {
      loop->Post([weak, this, continuation = std::move(continuation)] {
        const std::shared_ptr<Connection> self = weak.lock();
        if (self == nullptr || !open()) return;
        http_session_.RunContinuation(continuation);
        Continue();
      });
    };
  }

  void LogRefusal(const std::string& problem) override { RecordRefusal(problem); }

  HttpSession http_session_;
  const Time retires_at_;
  net::Access access_without_token_ = net::Access::kNone;
  // The last request's token holder and Authorization header, cached to avoid rehashing the token.
  std::optional<net::Tokens::Holder> token_holder_;
  std::string authorization_;
  // Bytes in the kernel at the last CheckDeliveryProgress().
  size_t undelivered_bytes_ = 0;
  bool has_large_output_ = false;  // a large output may still be undelivered
  bool is_watching_ = false;       // the latest request was for changes
  bool has_unsubmitted_request_ = false;
  bool has_received_bytes_ = false;
  net::RequestType request_type_ = net::RequestType::kEcho;
  Time submitted_at_;
  bool is_counted_for_token_ = false;  // the current request is already counted for its token
};

}  // namespace

net::Protocol MakeProtocol(const HttpConfig* http_config, net::ClientPortKind port) {
  return {.make_connection =
              [http_config](net::NewConnection accepted) {
                return std::make_shared<HttpConnection>(std::move(accepted), http_config);
              },
          .port_kind = port};
}

}  // namespace tidemark::http
