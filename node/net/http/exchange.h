// The state of one HTTP request and its response, and the API that routes use.
#ifndef TIDEMARK_NODE_NET_HTTP_EXCHANGE_H_
#define TIDEMARK_NODE_NET_HTTP_EXCHANGE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "node/net/access/rights.h"
#include "node/net/http/problem.h"
#include "node/net/http/request.h"
#include "node/net/http/routes.h"
#include "protocol/requests.h"

namespace tidemark::http {

inline constexpr std::string_view kJsonContentType = "application/json";
inline constexpr std::string_view kEventStreamContentType = "text/event-stream; charset=utf-8";

// A continuation of a route's handler. It is dropped if the connection has closed meanwhile.
using Continuation = std::function<void(Exchange*)>;
// Resumes a suspended request by running the given continuation in the connection's thread. Any
// thread may call it, once.
using ResumeCallback = std::function<void(Continuation)>;

// The connection as the HTTP layer sees it: its output buffer, access checks, and the way to the
// server. Tests implement it too.
class Channel {
 public:
  virtual ~Channel() = default;
  // Returns the output buffer. Bytes appended to it are sent to the client.
  virtual std::string* Output() = 0;
  // Returns whether so much output is unsent that no more should be produced.
  virtual bool IsCongested() const = 0;
  virtual uint64_t MaxBodyBytes() const = 0;
  // Returns the current time, formatted for the Date header.
  virtual std::string_view DateHeader() const = 0;
  // Returns an error if the node has too many connections to serve this class of request.
  virtual std::optional<Problem> CheckAdmission(net::AdmissionClass admission_class) = 0;
  // Returns the rights that this Authorization header grants, or an error as Tokens::Authenticate
  // does.
  virtual absl::StatusOr<net::Rights> Authenticate(
      std::optional<std::string_view> authorization) = 0;
  // Passes `request`, of roughly `bytes` bytes, to the server. The reply goes to
  // HttpSession::OnReply.
  virtual void Submit(protocol::ClientRequest&& request, size_t bytes) = 0;
  // Returns a thread-safe callback that resumes a suspended request, through
  // HttpSession::RunContinuation.
  virtual ResumeCallback MakeResumeCallback() = 0;
  // Logs why a client was refused.
  virtual void LogRefusal(const std::string& problem) = 0;
};

struct Parameter {
  std::string_view name;  // points into the Route
  std::string value;      // UTF-8, percent-decoded
  bool has_value = true;  // false for a name without "="
};

// A route's handler, and each continuation, must end with exactly one of these calls: Respond,
// Fail, EndBody or Abort to finish the exchange, or Submit, WhenWritable or Suspend to continue it
// later. A BeginBody or BeginEvents that returns false also finishes it. The Exchange pointer must
// not be kept.
class Exchange {
 public:
  using ReplyCallback = std::function<void(protocol::Reply&&, Exchange*)>;

  const HttpConfig& http_config() const { return *http_config_; }
  // These accessors stay valid until the exchange ends, but the request's body is available only
  // during the route's first call.
  const Request& request() const { return *request_; }
  const std::string& key() const { return key_; }  // the decoded "{key}" part of the path
  const std::vector<Parameter>& parameters() const { return parameters_; }
  const net::Rights& rights() const { return rights_; }
  // Returns null if the request has no such parameter.
  const std::string* FindParameter(std::string_view parameter) const;
  // Removes this parameter and makes its value the key. Returns false if the request has none.
  [[nodiscard]] bool TakeKeyFromParameter(std::string_view parameter);
  // Whether the route has server-sent events, and the client prefers them.
  bool wants_events() const { return wants_events_; }
  uint64_t max_line_bytes() const { return channel_->MaxBodyBytes(); }

  // Append extra response headers here, each ending in CRLF. Untrusted text must be escaped
  // (url.h).
  std::string* headers() { return &headers_; }
  void Respond(int status, std::string_view content_type, std::string_view body);
  // Responds with `problem`. An event stream gets it as its last event; any other body in progress
  // is cut off. A GET that asks for events gets a 503 as an event even before the stream has begun.
  void Fail(const Problem& problem);

  // Submits `request` to the server and calls `on_reply` with the reply. Fails if the client lacks
  // the rights, unless the route is open to everyone.
  void Submit(protocol::ClientRequest request, ReplyCallback on_reply);
  // Runs `continuation` once Channel::IsCongested() is false. Some output may still be unsent.
  void WhenWritable(Continuation continuation);
  // Suspends the exchange while another thread works. Call the returned function to continue.
  ResumeCallback Suspend();
  // Marks the exchange as long-running, so that a shutdown ends it. Use this only for requests
  // without side effects.
  void MarkLongRunning() { is_long_running_ = true; }
  // Like MarkLongRunning(), and also ends the exchange if the client closes its side of the
  // connection. While nothing is being sent, that is the only sign that the client has gone.
  void MarkLongPoll() { is_long_running_ = is_long_poll_ = true; }

  // Begins a response with status 200 whose body follows in pieces. Returns false for a HEAD
  // request: the exchange has ended then.
  [[nodiscard]] bool BeginBody(std::string_view content_type,
                               std::optional<uint64_t> length = std::nullopt);
  bool is_streaming_body() const { return body_state_ != BodyState::kNotBegun; }
  void Write(std::string_view bytes);
  // Like BeginBody() and Write(), for server-sent events.
  [[nodiscard]] bool BeginEvents();
  void WriteEvents(std::string_view events);
  void EndBody();
  // Closes the connection, so that the client sees that the body is incomplete.
  void Abort();

 private:
  friend class HttpSession;
  enum class State { kIdle, kInHandler, kAwaitingReply, kAwaitingWritable, kSuspended, kEnded };
  enum class BodyState { kNotBegun, kUnchunked, kChunked };

  Exchange(const HttpConfig* http_config, const Request* request, Channel* channel);
  ~Exchange();

  void Begin();
  void LeaveHandler(State next_state);
  // Writes the status and the headers, but not the length and the empty line.
  void WriteHead(int status, std::string_view content_type);

  const HttpConfig* const http_config_;
  const Request* const request_;
  Channel* const channel_;
  State state_ = State::kIdle;
  net::Rights rights_;
  bool should_hide_value_ = false;  // apply HideValue() to the awaited reply
  std::string key_;
  std::vector<Parameter> parameters_;
  std::string headers_;
  ReplyCallback on_reply_;
  Continuation on_writable_;
  BodyState body_state_ = BodyState::kNotBegun;
  bool wants_events_ = false;
  bool is_long_running_ = false;
  bool is_long_poll_ = false;
  bool should_close_ = false;  // the connection ends with this exchange
};

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_EXCHANGE_H_
