#include "node/net/http/http_connection.h"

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
bool SameSecret(std::string_view one, std::string_view other) {
  if (one.size() != other.size()) return false;
  int difference = 0;
  for (size_t i = 0; i < one.size(); ++i) difference |= one[i] ^ other[i];
  return difference == 0;
}

// Output of this size or more is tracked until it is delivered. Smaller output fits into the
// receiver's socket buffer, even if the client does not read.
constexpr size_t kLongOutputBytes = size_t{32} << 10;

std::string_view CurrentDate() {
  thread_local time_t formatted = 0;
  thread_local std::string text;
  if (const time_t now = time(nullptr); now != formatted) {
    text = absl::FormatTime("%a, %d %b %Y %H:%M:%S GMT", absl::FromTimeT(now), absl::UTCTimeZone());
    formatted = now;
  }
  return text;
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
  HttpConnection(net::NewConnection accepted, const Site* site)
      : ServedConnection(std::move(accepted)),
        conversation_(site, this),
        retires_at_(RetirementTime(opened_at(), site->max_connection_age)) {}

  void AddReply(protocol::Reply&& reply) override {
    owner()->CountReply(asked_type_, reply.body, asked_at_);
    conversation_.Answer(std::move(reply));
  }

  void Continue() override {
    if (!open()) return;
    if (owner()->finishing()) conversation_.Finish(ProblemOf(ShuttingDown()));
    const bool has_more = conversation_.Advance();
    if (std::exchange(has_asked_, false)) owner()->SubmitRequests();
    has_long_output_ |= unsent_bytes() >= kLongOutputBytes;
    Flush();
    if (conversation_.over() && !AwaitsDelivery()) CloseWhenSent();
    if (!open()) return;
    owner()->UpdateBufferedBytes(this);
    if (has_more && !Congested()) PostContinue();
    ResumeReading();
  }

  void CheckTimeouts(Time now) override {
    if (AwaitsHandshake(now) || CloseIfItStaysSlow()) return;
    NoteSlowReading();
    if (conversation_.CheckTime(now, MayRead())) return Continue();
    Close(unsent_bytes() == 0 ? "" : "it does not read its answers");
  }

  void RecheckAccess() override {
    if (!open() || !handshake_done() || !owner()->options().authenticates()) return;
    bool narrowed = false;
    absl::Status token;
    if (holder_) {
      const absl::StatusOr<net::Rights> rights = owner()->options().tokens->RightsOf(*holder_);
      token = rights.status();
      const net::Rights now = rights.value_or(net::Rights());
      const net::Rights former = std::exchange(holder_->rights, now);
      narrowed = !rights.ok() || now.access() < former.access() || !now.ReadsAllOf(former);
    }
    if (narrowed) holder_.reset();
    const bool is_valid = transport().CertificateStillValid();
    // Narrowed rights matter only for a response in progress: the next request's token is checked
    // anyway.
    if (is_valid && !(narrowed && conversation_.is_answering())) return;
    conversation_.Revoke(is_valid && absl::IsUnavailable(token)
                             ? ProblemOf(TokenError(token))
                             : Problem{401, Revoked(), narrowed ? "invalid_token" : ""});
    Continue();
  }

  void Drop(const protocol::Error& error) override {
    if (!open()) return;
    // Do not send the error while a request is open: the error would say that the request had no
    // effect, but the request may still take effect.
    if (handshake_done() && unsent_bytes() == 0 && !conversation_.is_answering() &&
        !conversation_.over()) {
      out()->append(LastResponse(ProblemOf(error)));
      Flush();
    }
    // This connection is beyond the limit, which was already logged when it was accepted.
    if (is_spare()) return Close("");
    Close(error.text);
    owner()->CountDisconnected();
  }

  size_t buffered_bytes() const override { return conversation_.buffered_bytes() + unsent_bytes(); }
  bool has_open_request() const override {
    return conversation_.is_answering() || conversation_.is_receiving() || has_long_output_;
  }
  bool is_watcher() const override { return watches_ && !conversation_.is_receiving(); }

 private:
  // Resets the idle timer if the kernel's send queue has changed. Waiting for the socket to become
  // writable is not enough: that needs a third of its buffer free, which can take a slow reader
  // minutes.
  void NoteSlowReading() {
    if (unsent_bytes() == 0 && !has_long_output_) return;
    const size_t now = net::UndeliveredBytes(fd());
    if (now != std::exchange(undelivered_bytes_, now)) conversation_.NoteSent();
    has_long_output_ = unsent_bytes() + now > 0;
  }

  // Returns whether to delay the close until the output is delivered. The kernel soon abandons a
  // closed socket with a slow reader, and drops its data.
  bool AwaitsDelivery() const {
    return open() && has_long_output_ && !owner()->finishing() &&
           unsent_bytes() + net::UndeliveredBytes(fd()) > 0;
  }

  // Overrides of Connection.
  void OnOpen() override { own_access_ = AccessWithoutToken(); }
  void OnBytes(std::string_view bytes) override {
    if (!std::exchange(has_sent_, true)) {
      const auto wrong = net::WrongAtHttpPort(bytes, owner()->options().ports);
      if (wrong) return TurnAway(*wrong);
    }
    if (retires_at_ != Time::Never() && net::Now() >= retires_at_) conversation_.Retire();
    conversation_.Receive(bytes);
    Continue();
  }
  void OnEndOfInput() override {
    conversation_.EndInput();
    Continue();
    owner()->ClientLeft(number(), /*may_read=*/true);
  }
  void OnSent() override {
    conversation_.NoteSent();
    Continue();
  }
  // Keeps reading during a request too, to notice if the client disconnects.
  bool MayRead() const override {
    return conversation_.wants_input() && !awaits_turn() && !owner()->core_is_busy();
  }

  bool StillWrites() const override { return conversation_.ended_within_request(); }

  // Overrides of Channel.
  std::string* Output() override { return out(); }
  bool Congested() const override { return HasTooMuchToRead(conversation_.watches()); }
  uint64_t MaxBodyBytes() const override { return owner()->limits().max_line_bytes(); }
  std::string_view Date() const override { return CurrentDate(); }

  std::optional<Problem> CheckAdmission(net::AdmissionClass request) override {
    watches_ = request == net::AdmissionClass::kWatch;
    const bool is_admitted = owner()->Admit(this, request);
    if (is_spare()) conversation_.CloseAfterResponse();
    if (is_admitted) return std::nullopt;
    return ProblemOf(owner()->TooManyConnections());
  }

  absl::StatusOr<net::Rights> RightsWith(std::optional<std::string_view> authorization) override {
    const net::Tokens* const tokens = owner()->options().tokens;
    if (tokens == nullptr || !authorization) {
      holder_.reset();
      return net::Rights(own_access_);
    }
    if (!holder_ || !SameSecret(*authorization, authorization_)) {
      std::string_view token = *authorization;
      holder_.reset();
      if (!SameWord(TakeUntil(' ', &token), "Bearer")) return absl::UnauthenticatedError("");
      absl::StatusOr<net::Tokens::Holder> holder = tokens->Check(WithoutSpaces(token));
      if (!holder.ok()) return holder.status();
      holder_ = *std::move(holder);
      authorization_ = *authorization;
    }
    holder_->CountRequest();
    is_counted_ = true;
    return holder_->rights;
  }

  void Submit(protocol::ClientRequest&& request, size_t bytes) override {
    asked_type_ = net::CountedTypeOf(request.body);
    asked_at_ = net::Now();
    // Count each poll of an event stream as a use of the access token. Otherwise a token with one
    // long-lived stream would look unused.
    const bool continues_stream =
        !std::exchange(is_counted_, false) && asked_type_ == net::RequestType::kChanges;
    if (continues_stream && holder_) holder_->CountRequest();
    owner()->AddRequest(this, /*number=*/0, bytes, std::move(request));
    has_asked_ = true;
  }

  Resume NewResume() override {
    return [loop = io().loop, weak = weak_from_this(), this](Step step) {
      loop->Post([weak, this, step = std::move(step)] {
        const std::shared_ptr<Connection> self = weak.lock();
        if (self == nullptr || !open()) return;
        conversation_.Run(step);
        Continue();
      });
    };
  }

  void Report(const std::string& problem) override { LogRefused(problem); }

  Conversation conversation_;
  const Time retires_at_;
  net::Access own_access_ = net::Access::kNone;
  // The last request's token holder and Authorization header, cached to avoid rehashing the token.
  std::optional<net::Tokens::Holder> holder_;
  std::string authorization_;
  size_t undelivered_bytes_ = 0;  // undelivered bytes in the kernel at the last NoteSlowReading()
  bool has_long_output_ = false;  // a large output may still be undelivered
  bool watches_ = false;          // the latest request was for changes
  bool has_asked_ = false;
  bool has_sent_ = false;
  net::RequestType asked_type_ = net::RequestType::kEcho;
  Time asked_at_;
  bool is_counted_ = false;  // the current request is already counted for its token
};

}  // namespace

net::Protocol ProtocolOf(const Site* site, net::ClientPortKind port) {
  return {.serve =
              [site](net::NewConnection accepted) {
                return std::make_shared<HttpConnection>(std::move(accepted), site);
              },
          .port = port};
}

}  // namespace tidemark::http
