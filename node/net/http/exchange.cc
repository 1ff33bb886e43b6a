#include "node/net/http/exchange.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "absl/strings/str_replace.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/net/access/authorize.h"
#include "node/net/http/head_text.h"
#include "node/net/http/header_values.h"
#include "node/net/http/translation.h"
#include "node/net/http/url.h"
#include "protocol/session_text.h"

namespace tidemark::http {
namespace {

// Returns an SSE "id:" line with the position from which `request` resumes, or an empty string.
// Parses the URL itself, because a stopping or overloaded node refuses a request before parsing its
// parameters.
std::string EventIdLine(const Request& request) {
  std::string position(request.FindHeader(Header::kLastEventId).value_or(""));
  std::string_view query = request.target;
  TakeUntil('?', &query);
  while (position.empty() && !query.empty()) {
    std::string_view value = TakeUntil('&', &query);
    if (TakeUntil('=', &value) != "since") continue;
    if (!PercentDecode(value, PlusSign::kMeansSpace, &position).empty()) return "";
  }
  if (!IsPrintable(position) || !protocol::ParseSessionText(position).ok()) return "";
  return Concat("id: ", position, "\n");
}

}  // namespace

Exchange::Exchange(const HttpConfig* http_config, const Request* request, Channel* channel)
    : http_config_(http_config), request_(request), channel_(channel) {}
Exchange::~Exchange() = default;

void Exchange::Begin() {
  TM_ASSERT(state_ == State::kIdle);
  state_ = State::kInHandler;
  body_state_ = BodyState::kNotBegun;
  wants_events_ = is_long_running_ = is_long_poll_ = false;
  should_close_ |= !request_->keep_alive;
}

void Exchange::LeaveHandler(State next_state) {
  TM_ASSERT(state_ == State::kInHandler);
  state_ = next_state;
}

const std::string* Exchange::FindParameter(std::string_view parameter) const {
  for (const Parameter& given : parameters_) {
    if (given.name == parameter) return &given.value;
  }
  return nullptr;
}

bool Exchange::TakeKeyFromParameter(std::string_view parameter) {
  const auto given = std::ranges::find(parameters_, parameter, &Parameter::name);
  if (given == parameters_.end()) return false;
  key_ = std::move(given->value);
  parameters_.erase(given);
  return true;
}

void Exchange::WriteHead(int status, std::string_view content_type) {
  TM_ASSERT(state_ == State::kInHandler && !is_streaming_body());
  std::string* const out = channel_->Output();
  // Tell proxies not to compress or buffer an event stream, which would delay the events.
  const std::string_view proxy_directives =
      content_type == kEventStreamContentType ? ", no-transform\r\nX-Accel-Buffering: no" : "";
  // Without nosniff, a web page could load a stored value as a script.
  AppendAtOnce(out, "HTTP/1.1 ", status, " ", ReasonPhrase(status),
               "\r\nDate: ", channel_->DateHeader(), "\r\nCache-Control: no-store",
               proxy_directives, "\r\nX-Content-Type-Options: nosniff\r\n", headers_);
  headers_.clear();
  if (!content_type.empty()) AppendAtOnce(out, "Content-Type: ", content_type, "\r\n");
  if (should_close_) {
    out->append("Connection: close\r\n");
  } else if (request_->is_http_1_0) {
    out->append("Connection: keep-alive\r\n");
  }
}

void Exchange::Respond(int status, std::string_view content_type, std::string_view body) {
  std::string* const out = channel_->Output();
  constexpr size_t kOtherHeaderBytes = 240;
  if (out->empty()) out->reserve(kOtherHeaderBytes + headers_.size() + body.size());
  WriteHead(status, content_type);
  const bool has_body = status != 204 && status != 304;
  has_body ? AppendAtOnce(out, "Content-Length: ", body.size(), "\r\n\r\n") : ConcatTo(out, "\r\n");
  if (has_body && request_->method != "HEAD") out->append(body);
  LeaveHandler(State::kEnded);
}

void Exchange::Fail(const Problem& problem) {
  // Send a temporary error as an event with status 200: an EventSource reconnects when a stream
  // ends, but never after another status.
  const bool is_temporary = problem.status == 503 && request_->method == "GET";
  if (wants_events_ && !is_streaming_body() && is_temporary && BeginEvents()) {
    // Repeat the client's resume position as the event id: by the HTML standard, a first event
    // without an id would make the client forget that position.
    WriteEvents(EventIdLine(*request_));
  }
  if (wants_events_ && is_streaming_body()) {
    WriteEvents(Concat("event: problem\ndata: ", ProblemToJson(problem), "\n\n"));
    return EndBody();
  }
  if (is_streaming_body()) return Abort();
  if (problem.status == 401 || !problem.token_error.empty()) {
    headers_.append(R"(WWW-Authenticate: Bearer realm="tidemark")");
    if (!problem.token_error.empty()) ConcatTo(&headers_, ", error=\"", problem.token_error, "\"");
    headers_.append("\r\n");
  }
  if (problem.status == 503) {
    const int64_t retry_after_ms = problem.error.retry_after_ms.value_or(1'000);
    ConcatTo(&headers_, "Retry-After: ", (retry_after_ms + 999) / 1'000, "\r\n");
  }
  Respond(problem.status, kProblemContentType, ProblemToJson(problem) + "\n");
}

void Exchange::Submit(protocol::ClientRequest request, ReplyCallback on_reply) {
  const net::Permission permission = net::Authorize(rights_, &request.body);
  if (!permission.is_allowed()) {
    channel_->LogRefusal(permission.refusal);
    return Fail({403, permission.error(), "insufficient_scope"});
  }
  should_hide_value_ = permission.should_hide_value;
  LeaveHandler(State::kAwaitingReply);
  on_reply_ = std::move(on_reply);
  channel_->Submit(std::move(request), request_->target.size() + request_->body.size());
}

void Exchange::WhenWritable(Continuation continuation) {
  LeaveHandler(State::kAwaitingWritable);
  on_writable_ = std::move(continuation);
}

ResumeCallback Exchange::Suspend() {
  LeaveHandler(State::kSuspended);
  return channel_->MakeResumeCallback();
}

bool Exchange::BeginBody(std::string_view content_type, std::optional<uint64_t> length) {
  const bool is_chunked = !length && !request_->is_http_1_0;
  should_close_ |= !length && !is_chunked;
  WriteHead(200, content_type);
  std::string* const out = channel_->Output();
  if (length) ConcatTo(out, "Content-Length: ", *length, "\r\n");
  out->append(is_chunked ? "Transfer-Encoding: chunked\r\n\r\n" : "\r\n");
  if (request_->method == "HEAD") {
    LeaveHandler(State::kEnded);
    return false;
  }
  body_state_ = is_chunked ? BodyState::kChunked : BodyState::kUnchunked;
  return true;
}

void Exchange::Write(std::string_view bytes) {
  TM_ASSERT(state_ == State::kInHandler && is_streaming_body());
  if (bytes.empty()) return;  // an empty chunk would end the body
  std::string* const out = channel_->Output();
  if (body_state_ == BodyState::kUnchunked) return ConcatTo(out, bytes);
  char digits[16];
  out->append(digits, std::to_chars(digits, digits + sizeof digits, bytes.size(), 16).ptr);
  ConcatTo(out, "\r\n", bytes, "\r\n");
}

bool Exchange::BeginEvents() {
  TM_ASSERT(wants_events_);
  return BeginBody(kEventStreamContentType);
}

// Escapes U+0085, U+2028 and U+2029, which some readers treat as line ends. They can occur only
// inside JSON strings.
void Exchange::WriteEvents(std::string_view events) {
  Write(absl::StrReplaceAll(
      {events.data(), events.size()},
      {{"\xC2\x85", "\\u0085"}, {"\xE2\x80\xA8", "\\u2028"}, {"\xE2\x80\xA9", "\\u2029"}}));
}

void Exchange::EndBody() {
  TM_ASSERT(is_streaming_body());
  if (body_state_ == BodyState::kChunked) channel_->Output()->append("0\r\n\r\n");
  LeaveHandler(State::kEnded);
}

void Exchange::Abort() {
  should_close_ = true;
  LeaveHandler(State::kEnded);
}

}  // namespace tidemark::http
