#include "node/net/http/http_session.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/net/clients/authorize.h"
#include "node/net/http/header_values.h"
#include "node/net/http/headers.h"
#include "node/net/http/url.h"
#include "protocol/limits.h"

namespace tidemark::http {
namespace {

constexpr std::string_view kRestOfPath = "{key}";

std::string_view WithoutFinalDot(std::string_view name) {
  return name.ends_with('.') ? name.substr(0, name.size() - 1) : name;
}

// Returns whether `host` is an IP address, localhost or a configured name. This blocks DNS
// rebinding, which needs a host name that the attacker controls.
bool IsKnownHost(const Site& site, std::string_view host) {
  if (host.starts_with('[')) return true;
  host = host.substr(0, host.find(':'));
  if (std::ranges::all_of(host, [](char c) { return c == '.' || (c >= '0' && c <= '9'); })) {
    return true;
  }
  const auto matches = [host](std::string_view known) {
    return SameWord(WithoutFinalDot(host), WithoutFinalDot(known));
  };
  return matches("localhost") || std::ranges::any_of(site.hosts, matches);
}

// Returns the request's host. If `*target` is an absolute URL, as proxies may send, uses its host
// and strips the scheme and host from `*target`.
std::optional<std::string_view> HostOf(const Request& request, std::string_view* target) {
  if (target->starts_with('/')) return request.Find(Header::kHost);
  for (const std::string_view scheme : {"http://", "https://"}) {
    if (!SameWord(target->substr(0, scheme.size()), scheme)) continue;
    target->remove_prefix(scheme.size());
    const std::string_view host = target->substr(0, target->find_first_of("/?"));
    target->remove_prefix(host.size());
    return host;
  }
  return request.Find(Header::kHost);
}

std::optional<Problem> ProblemWithHost(const Site& site, const Request& request,
                                       std::optional<std::string_view> host) {
  if (!host && !request.is_1_0) return Malformed("the header Host is missing");
  if (!host || !site.checks_host || IsKnownHost(site, *host)) return std::nullopt;
  return Unsupported(421, Concat("Host: ", Excerpt(*host), " is no name of ", site.node,
                                 ". Use its address, or add the name to --http-hosts"));
}

// Checks the content headers. On an error, adds the Accept or Accept-Encoding header that applies
// to `*headers`.
std::optional<Problem> ProblemWithContent(const Request& request, std::string* headers) {
  const std::optional<std::string_view> encoding = request.Find(Header::kContentEncoding);
  if (encoding && !SameWord(*encoding, "identity")) {
    headers->append("Accept-Encoding: identity\r\n");
    return Unsupported(415, "Content-Encoding: a body must not be compressed");
  }
  if (request.Find(Header::kContentRange)) {
    return Malformed("Content-Range: a value is written as a whole");
  }
  // Require JSON to prevent CSRF: any page can POST form content types, but JSON needs a CORS
  // preflight, like a PUT.
  if (request.method == "POST" &&
      !SameWord(MediaType(request.Find(Header::kContentType).value_or("")), kJson)) {
    ConcatTo(headers, "Accept: ", kJson, "\r\n");
    return Unsupported(415, "a POST needs the header Content-Type: application/json");
  }
  const std::optional<std::string_view> expect = request.Find(Header::kExpect);
  if (expect && !SameWord(*expect, "100-continue")) {
    return Unsupported(417, "Expect: only 100-continue is known");
  }
  return std::nullopt;
}

bool Serves(const Route& route, std::string_view path) {
  if (!route.path.ends_with(kRestOfPath)) return route.path == path;
  return path.starts_with(route.path.substr(0, route.path.size() - kRestOfPath.size()));
}

// Returns whether `path` is the route's path with the proxy's path prefix still in front. That
// happens if a client appends a link to its base URL, and both contain the prefix.
bool ServesLink(const Route& route, std::string_view path, const Request& request) {
  return route.traits.has_links && path.ends_with(route.path) &&
         path.substr(0, path.size() - route.path.size()) == ProxyPrefix(request);
}

Problem Denied(int status, std::string text, std::string_view token_error = "") {
  Problem problem = Unsupported(status, std::move(text));
  problem.token_error = token_error;
  problem.error.reason = protocol::Reason::kAccessDenied;
  return problem;
}

Problem ProblemOfParser(const Parser::Error& error, uint64_t max_body_bytes) {
  Problem problem = Malformed(error.text, error.status);
  if (error.status != 400) problem.error.reason = protocol::Reason::kTooLarge;
  if (error.status == 413) problem.error.limit = {Limit::kLine, max_body_bytes};
  return problem;
}

// Clears `text` and frees a large buffer, so that an idle connection uses little memory.
void Empty(std::string* text) {
  constexpr size_t kKeptBytes = 512;
  text->capacity() > kKeptBytes ? std::string().swap(*text) : text->clear();
}

}  // namespace

Conversation::Conversation(const Site* site, Channel* channel)
    : site_(site), channel_(channel), exchange_(site, &parser_.request(), channel) {}

void Conversation::Receive(std::string_view bytes) {
  if (over_) return;
  input_.erase(0, std::exchange(read_, 0));
  input_.append(bytes);
}

size_t Conversation::buffered_bytes() const {
  const Request& request = parser_.request();
  size_t head = request.method.size() + request.target.size();
  for (const std::string& header : request.headers) head += header.size();
  // Headers up to this size do not count as buffered bytes, which spares most requests an update of
  // the counter that all threads share.
  constexpr size_t kOrdinaryHead = 2'048;
  return input_.size() + request.body.size() + (head > kOrdinaryHead ? head : 0);
}

void Conversation::Answer(protocol::Reply&& reply) {
  if (exchange_.state_ != State::kAsked) return;  // the exchange was aborted
  exchange_.state_ = State::kInStep;
  if (exchange_.hides_value_) net::HideValue(&reply.body);
  std::exchange(exchange_.on_reply_, nullptr)(std::move(reply), &exchange_);
}

void Conversation::Run(const Step& step) {
  if (exchange_.state_ != State::kSuspended) return;
  exchange_.state_ = State::kInStep;
  step(&exchange_);
}

void Conversation::Finish(Problem why) {
  if (!finish_) finish_ = std::move(why);
  exchange_.closes_ = true;
}

void Conversation::Revoke(Problem why) {
  Finish(std::move(why));
  revoked_ = true;
}

bool Conversation::Advance() {
  while (!over_) {
    const State state = exchange_.state_;
    TM_ASSERT(state != State::kInStep);
    // At shutdown, wait for the server's reply to an open long poll: the reply has the position
    // from which the watcher will resume.
    const bool awaits_position = exchange_.waits_silently_ && state == State::kAsked && !revoked_;
    if (state == State::kEnded) {
      EndExchange();
    } else if (state != State::kIdle && ((exchange_.waits_long_ && finish_ && !awaits_position) ||
                                         (exchange_.waits_silently_ && input_ended_))) {
      Break(finish_ ? *finish_ : Malformed("the client has closed its side while it waited"));
    } else if (revoked_ && exchange_.in_body()) {
      Break(*finish_);
    } else if (state == State::kAsked || state == State::kSuspended) {
      return false;
    } else if (state == State::kIdle && finish_) {
      if (ReadRequest()) continue;  // parse the request, so that the refusal suits it
      if (parser_.begun()) Break(*finish_);
      over_ = true;
    } else if (channel_->Congested()) {
      return true;
    } else if (state == State::kAwaitsSpace) {
      exchange_.state_ = State::kInStep;
      since_ = Time::Never();
      std::exchange(exchange_.on_space_, nullptr)(&exchange_);
    } else if (!ReadRequest()) {
      if (!input_ended_) return false;
      if (parser_.begun()) Break(Malformed("the input has ended within a request"));
      over_ = true;
    }
  }
  return false;
}

bool Conversation::ReadRequest() {
  std::string_view bytes = unread();
  const bool had_begun = parser_.begun();
  const Parser::Found found = parser_.Read(&bytes, channel_->MaxBodyBytes());
  read_ = input_.size() - bytes.size();
  if (bytes.empty()) {
    Empty(&input_);
    read_ = 0;
  }
  if (parser_.begun() != had_begun || found != Parser::Found::kNothing) since_ = Time::Never();
  switch (found) {
    case Parser::Found::kNothing:
      return false;
    case Parser::Found::kHead:
      HandleHead();
      break;
    case Parser::Found::kRequest:
      HandleRequest();
      break;
    case Parser::Found::kError:
      channel_->Report(parser_.error().text);
      Break(ProblemOfParser(parser_.error(), channel_->MaxBodyBytes()));
      break;
  }
  return true;
}

// Handles `Expect: 100-continue`, so that a bad request is refused before the client sends its
// body. A refusal closes the connection, because the client may send the body anyway.
void Conversation::HandleHead() {
  in_body_ = true;
  const Request& request = parser_.request();
  if (request.is_1_0 || !request.Find(Header::kExpect)) return;
  exchange_.Begin();
  exchange_.closes_ = true;
  ended_within_request_ = Admit() == nullptr;
  if (ended_within_request_) return;
  exchange_.closes_ = false;
  exchange_.state_ = State::kIdle;
  channel_->Output()->append("HTTP/1.1 100 Continue\r\n\r\n");
}

void Conversation::HandleRequest() {
  exchange_.Begin();
  // After Retire(), close the connection only once the pipelined requests that have already arrived
  // are answered.
  exchange_.closes_ |= is_retired_ && unread().empty();
  if (const Route* const route = Admit()) route->start(&exchange_);
  Empty(&parser_.request().body);
}

const Route* Conversation::Admit() {
  const Request& request = parser_.request();
  std::string_view target = request.target;
  const std::optional<std::string_view> host = HostOf(request, &target);
  if (target == "*" && request.method == "OPTIONS") target = "/";
  const std::string_view path = target.substr(0, target.find('?'));
  const Route* const route = FindRoute(path);
  const RouteTraits traits = route == nullptr ? RouteTraits() : route->traits;
  exchange_.wants_events_ = traits.has_events && WantsEvents(request);
  if (const auto refusal = finish_ ? finish_ : channel_->CheckAdmission(traits.admission)) {
    exchange_.Fail(*refusal);
    return nullptr;
  }
  if (const std::optional<Problem> problem =
          traits.any_host ? std::nullopt : ProblemWithHost(*site_, request, host)) {
    channel_->Report(problem->error.text);
    exchange_.Fail(*problem);
    return nullptr;
  }
  if (route == nullptr) {
    RefuseRoute(path);
    return nullptr;
  }
  if (!CheckAccess(*route)) return nullptr;
  std::optional<Problem> problem = ProblemWithContent(request, exchange_.headers());
  if (!problem && route->path.ends_with(kRestOfPath)) {
    const std::string_view key = path.substr(route->path.size() - kRestOfPath.size());
    const std::string_view wrong = Unescape(key, Plus::kIsItself, &exchange_.key_);
    if (!wrong.empty()) problem = Malformed(Concat("the key ", Excerpt(key), ": ", wrong));
  }
  if (problem) {
    exchange_.Fail(*problem);
    return nullptr;
  }
  return ReadParameters(*route, target.substr(std::min(path.size() + 1, target.size()))) ? route
                                                                                         : nullptr;
}

const Route* Conversation::FindRoute(std::string_view path) const {
  const Request& request = parser_.request();
  std::string_view method = request.method;
  if (method == "HEAD") method = "GET";
  for (const Route& route : site_->routes) {
    if (route.method != method) continue;
    if (Serves(route, path) || ServesLink(route, path, request)) return &route;
  }
  return nullptr;
}

void Conversation::RefuseRoute(std::string_view path) {
  const std::string_view method = parser_.request().method;
  std::string allowed;
  std::string known;
  for (const Route& route : site_->routes) {
    ConcatTo(&known, known.empty() ? "" : ", ", route.method, " ", route.path);
    if (!Serves(route, path)) continue;
    ConcatTo(&allowed, allowed.empty() ? "" : ", ", route.method,
             route.method == "GET" ? ", HEAD" : "");
  }
  if (allowed.empty()) {
    exchange_.Fail(Unsupported(404, Concat("unknown path ", Excerpt(path), "; known: ", known)));
  } else {
    ConcatTo(exchange_.headers(), "Allow: ", allowed, "\r\n");
    exchange_.Fail(
        Unsupported(405, Concat("this path takes ", allowed, ", not ", Excerpt(method))));
  }
}

bool Conversation::CheckAccess(const Route& route) {
  if (route.access == net::Access::kNone) {
    exchange_.rights_ = net::Rights(net::Access::kAdmin);
    return true;
  }
  const Request& request = parser_.request();
  const std::optional<std::string_view> authorization = request.Find(Header::kAuthorization);
  absl::StatusOr<net::Rights> rights = channel_->RightsWith(authorization);
  // Refuse cross-site browser requests. Such a page cannot read the response, but it could tell 200
  // from 404.
  const std::string_view site = request.Find(Header::kSecFetchSite).value_or("none");
  Problem problem;
  if (site != "none" && site != "same-origin") {
    problem = Denied(403, "a page of another site must not use a node");
  } else if (absl::IsUnavailable(rights.status())) {
    problem = ProblemOf({.code = protocol::ErrorCode::kUnavailable,
                         .text = std::string(rights.status().message())});
  } else if (!rights.ok()) {
    exchange_.closes_ = true;  // so each guess of a token needs a new connection
    std::string_view credentials = authorization.value_or("");
    problem =
        Denied(401, "the access token is not valid; it is sent as Authorization: Bearer TOKEN",
               SameWord(TakeUntil(' ', &credentials), "Bearer") ? "invalid_token" : "");
  } else if (rights->access() >= route.access) {
    exchange_.rights_ = *std::move(rights);
    return true;
  } else {
    problem = Denied(rights->access() == net::Access::kNone && !authorization ? 401 : 403,
                     Concat("this request needs the access \"", NameOf(route.access),
                            "\", and has \"", NameOf(rights->access()),
                            "\": send Authorization: Bearer TOKEN, or a certificate that has it"),
                     authorization ? "insufficient_scope" : "");
  }
  channel_->Report(problem.error.text);
  exchange_.Fail(problem);
  return false;
}

bool Conversation::ReadParameters(const Route& route, std::string_view query) {
  exchange_.parameters_.clear();
  while (!query.empty()) {
    std::string_view value = TakeUntil('&', &query);
    if (value.empty()) continue;
    const bool has_value = value.find('=') != std::string_view::npos;
    const std::string_view name = TakeUntil('=', &value);
    const auto known = std::ranges::find(route.parameters, name);
    std::string problem;
    if (known == route.parameters.end()) {
      problem = Concat("unknown parameter ", Excerpt(name), "; known:");
      for (const std::string_view one : route.parameters) ConcatTo(&problem, " ", one, ",");
      route.parameters.empty() ? ConcatTo(&problem, " none") : problem.pop_back();
      if (route.path.ends_with(kRestOfPath) && exchange_.key_.empty()) {
        ConcatTo(&problem, ". This path names the empty key; a scan has no slash at its end");
      }
      ConcatTo(&problem, AdviceForUnknown(name));
    } else if (exchange_.Find(name) != nullptr) {
      problem = Concat("the parameter ", name, " is given twice");
    } else {
      Parameter& parameter = exchange_.parameters_.emplace_back(Parameter{*known, "", has_value});
      const std::string_view wrong = Unescape(value, Plus::kIsSpace, &parameter.value);
      if (wrong.empty()) continue;
      problem = Concat(name, ": ", wrong);
    }
    exchange_.Fail(Malformed(std::move(problem)));
    return false;
  }
  return true;
}

void Conversation::Break(const Problem& problem) {
  ended_within_request_ = exchange_.state_ == State::kIdle;
  if (ended_within_request_) exchange_.Begin();
  exchange_.state_ = State::kInStep;
  exchange_.closes_ = true;
  exchange_.headers_.clear();
  exchange_.Fail(problem);
  EndExchange();
}

void Conversation::EndExchange() {
  exchange_.state_ = State::kIdle;
  exchange_.body_ = Exchange::Body::kNotBegun;
  exchange_.on_reply_ = nullptr;
  exchange_.on_space_ = nullptr;
  exchange_.parameters_.clear();
  Empty(&exchange_.key_);
  Empty(&exchange_.headers_);
  parser_.Reset();
  in_body_ = false;
  since_ = Time::Never();
  over_ = exchange_.closes_;
}

bool Conversation::CheckTime(Time now, bool reads) {
  const bool waits_for_node =
      exchange_.state_ == State::kAsked || exchange_.state_ == State::kSuspended;
  if (since_ == Time::Never() || waits_for_node || (is_receiving() && !reads)) since_ = now;
  if (!is_receiving()) return now < since_ + kIdleTimeout;
  const auto extra_seconds = static_cast<int64_t>(parser_.request().body.size() >> 16);
  const Duration limit{kRequestTimeout.us + extra_seconds * 1'000'000};
  if (now >= since_ + limit) {
    const std::string text = Concat(in_body_ ? "the body was" : "the headers were",
                                    " not complete after ", limit.ToMillis() / 1'000, " s");
    channel_->Report(text);
    Break(Malformed(text, 408));
  }
  return true;
}

}  // namespace tidemark::http
