#include "node/net/http/http_session.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/net/access/authorize.h"
#include "node/net/http/header_values.h"
#include "node/net/http/headers.h"
#include "node/net/http/url.h"
#include "protocol/limits.h"

namespace tidemark::http {
namespace {

constexpr std::string_view kKeyPlaceholder = "{key}";

std::string_view WithoutFinalDot(std::string_view name) {
  return name.ends_with('.') ? name.substr(0, name.size() - 1) : name;
}

// Returns whether `host` is an IP address, localhost or a configured name. This blocks DNS
// rebinding, which needs a host name that the attacker controls.
bool IsKnownHost(const HttpConfig& http_config, std::string_view host) {
  if (host.starts_with('[')) return true;
  host = host.substr(0, host.find(':'));
  if (std::ranges::all_of(host, [](char c) { return c == '.' || (c >= '0' && c <= '9'); })) {
    return true;
  }
  const auto matches = [host](std::string_view known) {
    return EqualsIgnoreCase(WithoutFinalDot(host), WithoutFinalDot(known));
  };
  return matches("localhost") || std::ranges::any_of(http_config.allowed_hosts, matches);
}

// Returns the request's host. If `*target` is an absolute URL, as proxies may send, uses its host
// and strips the scheme and host from `*target`.
std::optional<std::string_view> HostOf(const Request& request, std::string_view* target) {
  if (target->starts_with('/')) return request.FindHeader(Header::kHost);
  for (const std::string_view scheme : {"http://", "https://"}) {
    if (!EqualsIgnoreCase(target->substr(0, scheme.size()), scheme)) continue;
    target->remove_prefix(scheme.size());
    const std::string_view host = target->substr(0, target->find_first_of("/?"));
    target->remove_prefix(host.size());
    return host;
  }
  return request.FindHeader(Header::kHost);
}

std::optional<Problem> ProblemWithHost(const HttpConfig& http_config, const Request& request,
                                       std::optional<std::string_view> host) {
  if (!host && !request.is_http_1_0) return Malformed("the header Host is missing");
  if (!host || !http_config.should_check_host || IsKnownHost(http_config, *host)) {
    return std::nullopt;
  }
  return Unsupported(421,
                     Concat("Host: ", QuotedExcerpt(*host), " is no name of ", http_config.node,
                            ". Use its address, or add the name to --http-hosts"));
}

// Checks the content headers. On an error, adds the Accept or Accept-Encoding header that applies
// to `*headers`.
std::optional<Problem> ProblemWithContent(const Request& request, std::string* headers) {
  const std::optional<std::string_view> encoding = request.FindHeader(Header::kContentEncoding);
  if (encoding && !EqualsIgnoreCase(*encoding, "identity")) {
    headers->append("Accept-Encoding: identity\r\n");
    return Unsupported(415, "Content-Encoding: a body must not be compressed");
  }
  if (request.FindHeader(Header::kContentRange)) {
    return Malformed("Content-Range: a value is written as a whole");
  }
  // Require JSON to prevent CSRF: any page can POST form content types, but JSON needs a CORS
  // preflight, like a PUT.
  if (request.method == "POST" &&
      !EqualsIgnoreCase(MediaType(request.FindHeader(Header::kContentType).value_or("")),
                        kJsonContentType)) {
    ConcatTo(headers, "Accept: ", kJsonContentType, "\r\n");
    return Unsupported(415, "a POST needs the header Content-Type: application/json");
  }
  const std::optional<std::string_view> expect = request.FindHeader(Header::kExpect);
  if (expect && !EqualsIgnoreCase(*expect, "100-continue")) {
    return Unsupported(417, "Expect: only 100-continue is known");
  }
  return std::nullopt;
}

bool MatchesPath(const Route& route, std::string_view path) {
  if (!route.path.ends_with(kKeyPlaceholder)) return route.path == path;
  return path.starts_with(route.path.substr(0, route.path.size() - kKeyPlaceholder.size()));
}

// Returns whether `path` is the route's path with the proxy's path prefix still in front. That
// happens if a client appends a link to its base URL, and both contain the prefix.
bool MatchesPrefixedPath(const Route& route, std::string_view path, const Request& request) {
  return route.traits.has_links && path.ends_with(route.path) &&
         path.substr(0, path.size() - route.path.size()) == ProxyPrefix(request);
}

Problem AccessDeniedProblem(int status, std::string text, std::string_view token_error = "") {
  Problem problem = Unsupported(status, std::move(text));
  problem.token_error = token_error;
  problem.error.reason = protocol::Reason::kAccessDenied;
  return problem;
}

Problem ProblemFromParseError(const Parser::Error& error, uint64_t max_body_bytes) {
  Problem problem = Malformed(error.text, error.status);
  if (error.status != 400) problem.error.reason = protocol::Reason::kTooLarge;
  if (error.status == 413) problem.error.limit = {Limit::kLine, max_body_bytes};
  return problem;
}

// Clears `text` and frees a large buffer, so that an idle connection uses little memory.
void ClearAndShrink(std::string* text) {
  constexpr size_t kMaxRetainedCapacity = 512;
  text->capacity() > kMaxRetainedCapacity ? std::string().swap(*text) : text->clear();
}

}  // namespace

HttpSession::HttpSession(const HttpConfig* http_config, Channel* channel)
    : http_config_(http_config),
      channel_(channel),
      exchange_(http_config, &parser_.request(), channel) {}

void HttpSession::OnBytesReceived(std::string_view bytes) {
  if (is_finished_) return;
  input_.erase(0, std::exchange(parsed_bytes_, 0));
  input_.append(bytes);
}

size_t HttpSession::buffered_bytes() const {
  const Request& request = parser_.request();
  size_t head_bytes = request.method.size() + request.target.size();
  for (const std::string& header : request.headers) head_bytes += header.size();
  // Headers up to this size do not count as buffered bytes, which spares most requests an update of
  // the counter that all threads share.
  constexpr size_t kUncountedHeadBytes = 2'048;
  return input_.size() + request.body.size() + (head_bytes > kUncountedHeadBytes ? head_bytes : 0);
}

void HttpSession::OnReply(protocol::Reply&& reply) {
  if (exchange_.state_ != State::kAwaitingReply) return;  // the exchange was aborted
  exchange_.state_ = State::kInHandler;
  if (exchange_.should_hide_value_) net::HideValue(&reply.body);
  std::exchange(exchange_.on_reply_, nullptr)(std::move(reply), &exchange_);
}

void HttpSession::RunContinuation(const Continuation& continuation) {
  if (exchange_.state_ != State::kSuspended) return;
  exchange_.state_ = State::kInHandler;
  continuation(&exchange_);
}

void HttpSession::BeginShutdown(Problem reason) {
  if (!shutdown_reason_) shutdown_reason_ = std::move(reason);
  exchange_.should_close_ = true;
}

void HttpSession::RevokeAccess(Problem reason) {
  BeginShutdown(std::move(reason));
  is_revoked_ = true;
}

bool HttpSession::Process() {
  while (!is_finished_) {
    const State state = exchange_.state_;
    TM_ASSERT(state != State::kInHandler);
    // At shutdown, wait for the server's reply to a pending long poll: the reply has the position
    // from which the watcher will resume.
    const bool awaits_position =
        exchange_.is_long_poll_ && state == State::kAwaitingReply && !is_revoked_;
    if (state == State::kEnded) {
      EndExchange();
    } else if (state != State::kIdle &&
               ((exchange_.is_long_running_ && shutdown_reason_ && !awaits_position) ||
                (exchange_.is_long_poll_ && input_ended_))) {
      FailAndClose(shutdown_reason_ ? *shutdown_reason_
                                    : Malformed("the client has closed its side while it waited"));
    } else if (is_revoked_ && exchange_.is_streaming_body()) {
      FailAndClose(*shutdown_reason_);
    } else if (state == State::kAwaitingReply || state == State::kSuspended) {
      return false;
    } else if (state == State::kIdle && shutdown_reason_) {
      if (ReadRequest()) continue;  // parse the request, so that the refusal suits it
      if (parser_.has_begun()) FailAndClose(*shutdown_reason_);
      is_finished_ = true;
    } else if (channel_->IsCongested()) {
      return true;
    } else if (state == State::kAwaitingWritable) {
      exchange_.state_ = State::kInHandler;
      timeout_started_at_ = Time::Never();
      std::exchange(exchange_.on_writable_, nullptr)(&exchange_);
    } else if (!ReadRequest()) {
      if (!input_ended_) return false;
      if (parser_.has_begun()) FailAndClose(Malformed("the input has ended within a request"));
      is_finished_ = true;
    }
  }
  return false;
}

bool HttpSession::ReadRequest() {
  std::string_view bytes = unparsed_input();
  const bool had_begun = parser_.has_begun();
  const Parser::Result result = parser_.Parse(&bytes, channel_->MaxBodyBytes());
  parsed_bytes_ = input_.size() - bytes.size();
  if (bytes.empty()) {
    ClearAndShrink(&input_);
    parsed_bytes_ = 0;
  }
  if (parser_.has_begun() != had_begun || result != Parser::Result::kNeedMoreBytes) {
    timeout_started_at_ = Time::Never();
  }
  switch (result) {
    case Parser::Result::kNeedMoreBytes:
      return false;
    case Parser::Result::kHeadComplete:
      HandleExpectHeader();
      break;
    case Parser::Result::kRequestComplete:
      HandleRequest();
      break;
    case Parser::Result::kError:
      channel_->LogRefusal(parser_.error().text);
      FailAndClose(ProblemFromParseError(parser_.error(), channel_->MaxBodyBytes()));
      break;
  }
  return true;
}

// Handles `Expect: 100-continue`, so that a bad request is refused before the client sends its
// body. A refusal closes the connection, because the client may send the body anyway.
void HttpSession::HandleExpectHeader() {
  is_reading_body_ = true;
  const Request& request = parser_.request();
  if (request.is_http_1_0 || !request.FindHeader(Header::kExpect)) return;
  exchange_.Begin();
  exchange_.should_close_ = true;
  ended_mid_request_ = AdmitRequest() == nullptr;
  if (ended_mid_request_) return;
  exchange_.should_close_ = false;
  exchange_.state_ = State::kIdle;
  channel_->Output()->append("HTTP/1.1 100 Continue\r\n\r\n");
}

void HttpSession::HandleRequest() {
  exchange_.Begin();
  // After RetireConnection(), close the connection only once the pipelined requests that have
  // already arrived are answered.
  exchange_.should_close_ |= is_retired_ && unparsed_input().empty();
  if (const Route* const route = AdmitRequest()) route->handler(&exchange_);
  ClearAndShrink(&parser_.request().body);
}

const Route* HttpSession::AdmitRequest() {
  const Request& request = parser_.request();
  std::string_view target = request.target;
  const std::optional<std::string_view> host = HostOf(request, &target);
  if (target == "*" && request.method == "OPTIONS") target = "/";
  const std::string_view path = target.substr(0, target.find('?'));
  const Route* const route = FindRoute(path);
  const RouteTraits traits = route == nullptr ? RouteTraits() : route->traits;
  exchange_.wants_events_ = traits.supports_events && WantsEvents(request);
  if (const auto refusal =
          shutdown_reason_ ? shutdown_reason_ : channel_->CheckAdmission(traits.admission)) {
    exchange_.Fail(*refusal);
    return nullptr;
  }
  if (const std::optional<Problem> problem =
          traits.allows_any_host ? std::nullopt : ProblemWithHost(*http_config_, request, host)) {
    channel_->LogRefusal(problem->error.text);
    exchange_.Fail(*problem);
    return nullptr;
  }
  if (route == nullptr) {
    RefuseRoute(path);
    return nullptr;
  }
  if (!CheckAccess(*route)) return nullptr;
  std::optional<Problem> problem = ProblemWithContent(request, exchange_.headers());
  if (!problem && route->path.ends_with(kKeyPlaceholder)) {
    const std::string_view key = path.substr(route->path.size() - kKeyPlaceholder.size());
    const std::string_view decode_error = PercentDecode(key, PlusSign::kLiteral, &exchange_.key_);
    if (!decode_error.empty()) {
      problem = Malformed(Concat("the key ", QuotedExcerpt(key), ": ", decode_error));
    }
  }
  if (problem) {
    exchange_.Fail(*problem);
    return nullptr;
  }
  return ReadParameters(*route, target.substr(std::min(path.size() + 1, target.size()))) ? route
                                                                                         : nullptr;
}

const Route* HttpSession::FindRoute(std::string_view path) const {
  const Request& request = parser_.request();
  std::string_view method = request.method;
  if (method == "HEAD") method = "GET";
  for (const Route& route : http_config_->routes) {
    if (route.method != method) continue;
    if (MatchesPath(route, path) || MatchesPrefixedPath(route, path, request)) return &route;
  }
  return nullptr;
}

void HttpSession::RefuseRoute(std::string_view path) {
  const std::string_view method = parser_.request().method;
  std::string allowed_methods;
  std::string known_routes;
  for (const Route& route : http_config_->routes) {
    ConcatTo(&known_routes, known_routes.empty() ? "" : ", ", route.method, " ", route.path);
    if (!MatchesPath(route, path)) continue;
    ConcatTo(&allowed_methods, allowed_methods.empty() ? "" : ", ", route.method,
             route.method == "GET" ? ", HEAD" : "");
  }
  if (allowed_methods.empty()) {
    exchange_.Fail(
        Unsupported(404, Concat("unknown path ", QuotedExcerpt(path), "; known: ", known_routes)));
  } else {
    ConcatTo(exchange_.headers(), "Allow: ", allowed_methods, "\r\n");
    exchange_.Fail(Unsupported(
        405, Concat("this path takes ", allowed_methods, ", not ", QuotedExcerpt(method))));
  }
}

bool HttpSession::CheckAccess(const Route& route) {
  if (route.access == net::Access::kNone) {
    exchange_.rights_ = net::Rights(net::Access::kAdmin);
    return true;
  }
  const Request& request = parser_.request();
  const std::optional<std::string_view> authorization = request.FindHeader(Header::kAuthorization);
  absl::StatusOr<net::Rights> rights = channel_->Authenticate(authorization);
  // Refuse cross-site browser requests. Such a page cannot read the response, but it could tell 200
  // from 404.
  const std::string_view fetch_site = request.FindHeader(Header::kSecFetchSite).value_or("none");
  Problem problem;
  if (fetch_site != "none" && fetch_site != "same-origin") {
    problem = AccessDeniedProblem(403, "a page of another site must not use a node");
  } else if (absl::IsUnavailable(rights.status())) {
    problem = ProblemOf({.code = protocol::ErrorCode::kUnavailable,
                         .text = std::string(rights.status().message())});
  } else if (!rights.ok()) {
    exchange_.should_close_ = true;  // so each guess of a token needs a new connection
    std::string_view credentials = authorization.value_or("");
    problem = AccessDeniedProblem(
        401, "the access token is not valid; it is sent as Authorization: Bearer TOKEN",
        EqualsIgnoreCase(TakeUntil(' ', &credentials), "Bearer") ? "invalid_token" : "");
  } else if (rights->access() >= route.access) {
    exchange_.rights_ = *std::move(rights);
    return true;
  } else {
    problem = AccessDeniedProblem(
        rights->access() == net::Access::kNone && !authorization ? 401 : 403,
        Concat("this request needs the access \"", NameOf(route.access), "\", and has \"",
               NameOf(rights->access()),
               "\": send Authorization: Bearer TOKEN, or a certificate that has it"),
        authorization ? "insufficient_scope" : "");
  }
  channel_->LogRefusal(problem.error.text);
  exchange_.Fail(problem);
  return false;
}

bool HttpSession::ReadParameters(const Route& route, std::string_view query) {
  exchange_.parameters_.clear();
  while (!query.empty()) {
    std::string_view value = TakeUntil('&', &query);
    if (value.empty()) continue;
    const bool has_value = value.contains('=');
    const std::string_view name = TakeUntil('=', &value);
    const auto known_name = std::ranges::find(route.parameters, name);
    std::string problem;
    if (known_name == route.parameters.end()) {
      problem = Concat("unknown parameter ", QuotedExcerpt(name), "; known:");
      for (const std::string_view allowed : route.parameters) ConcatTo(&problem, " ", allowed, ",");
      route.parameters.empty() ? ConcatTo(&problem, " none") : problem.pop_back();
      if (route.path.ends_with(kKeyPlaceholder) && exchange_.key_.empty()) {
        ConcatTo(&problem, ". This path names the empty key; a scan has no slash at its end");
      }
      ConcatTo(&problem, AdviceForUnknownName(name));
    } else if (exchange_.FindParameter(name) != nullptr) {
      problem = Concat("the parameter ", name, " is given twice");
    } else {
      Parameter& parameter =
          exchange_.parameters_.emplace_back(Parameter{*known_name, "", has_value});
      const std::string_view decode_error =
          PercentDecode(value, PlusSign::kMeansSpace, &parameter.value);
      if (decode_error.empty()) continue;
      problem = Concat(name, ": ", decode_error);
    }
    exchange_.Fail(Malformed(std::move(problem)));
    return false;
  }
  return true;
}

void HttpSession::FailAndClose(const Problem& problem) {
  ended_mid_request_ = exchange_.state_ == State::kIdle;
  if (ended_mid_request_) exchange_.Begin();
  exchange_.state_ = State::kInHandler;
  exchange_.should_close_ = true;
  exchange_.headers_.clear();
  exchange_.Fail(problem);
  EndExchange();
}

void HttpSession::EndExchange() {
  exchange_.state_ = State::kIdle;
  exchange_.body_state_ = Exchange::BodyState::kNotBegun;
  exchange_.on_reply_ = nullptr;
  exchange_.on_writable_ = nullptr;
  exchange_.parameters_.clear();
  ClearAndShrink(&exchange_.key_);
  ClearAndShrink(&exchange_.headers_);
  parser_.Reset();
  is_reading_body_ = false;
  timeout_started_at_ = Time::Never();
  is_finished_ = exchange_.should_close_;
}

bool HttpSession::CheckTimeouts(Time now, bool is_reading) {
  const bool waits_for_node =
      exchange_.state_ == State::kAwaitingReply || exchange_.state_ == State::kSuspended;
  if (timeout_started_at_ == Time::Never() || waits_for_node || (is_receiving() && !is_reading)) {
    timeout_started_at_ = now;
  }
  if (!is_receiving()) return now < timeout_started_at_ + kIdleTimeout;
  const auto extra_seconds = static_cast<int64_t>(parser_.request().body.size() >> 16);
  const Duration limit{kRequestTimeout.us + extra_seconds * 1'000'000};
  if (now >= timeout_started_at_ + limit) {
    const std::string text = Concat(is_reading_body_ ? "the body was" : "the headers were",
                                    " not complete after ", limit.ToMillis() / 1'000, " s");
    channel_->LogRefusal(text);
    FailAndClose(Malformed(text, 408));
  }
  return true;
}

}  // namespace tidemark::http
