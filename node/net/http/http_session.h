// The HTTP state machine of one connection, without I/O. It parses bytes into requests, checks
// them, and dispatches them to their routes.
//
// Requests are handled strictly one at a time. Otherwise a GET pipelined after a PUT could miss
// that write.
#ifndef TIDEMARK_NODE_NET_HTTP_HTTP_SESSION_H_
#define TIDEMARK_NODE_NET_HTTP_HTTP_SESSION_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/time.h"
#include "node/net/http/exchange.h"
#include "node/net/http/parser.h"
#include "node/net/http/problem.h"
#include "node/net/http/routes.h"
#include "protocol/requests.h"

namespace tidemark::http {

// The time allowed for a request's headers, and again for its body, which gets an extra second per
// 64 KiB.
inline constexpr Duration kRequestTimeout = Duration::Millis(10'000);
// A connection is closed if its client neither sends nor reads for this long, not counting waits
// for the server.
inline constexpr Duration kIdleTimeout = Duration::Millis(120'000);

class HttpSession {
 public:
  // `http_config` and `channel` must outlive this object.
  HttpSession(const HttpConfig* http_config, Channel* channel);

  // The next four methods report events. Call Process() after each of them.
  void OnBytesReceived(std::string_view bytes);
  void OnEndOfInput() { input_ended_ = true; }
  void OnReply(protocol::Reply&& reply);
  void RunContinuation(const Continuation& continuation);
  // Closes the connection after the current request. An incomplete or long-running request fails
  // with `reason`. A long poll still gets the server's reply first.
  void BeginShutdown(Problem reason);
  // Arranges for a later response to close the connection, with `Connection: close`. No request is
  // refused.
  void RetireConnection() { is_retired_ = true; }
  // Closes the connection after the response to the current request.
  void CloseAfterResponse() { exchange_.should_close_ = true; }
  // Like BeginShutdown(), but also cuts off a response body that is being streamed.
  void RevokeAccess(Problem reason);
  // Checks the timeouts; call it once a second. `is_reading` is false while the node has paused
  // reading. Returns false if the connection should be closed without sending the remaining output.
  [[nodiscard]] bool CheckTimeouts(Time now, bool is_reading);
  // Resets the idle timer, because the client has read some output.
  void OnOutputSent() {
    if (!is_receiving()) timeout_started_at_ = Time::Never();
  }

  // Makes as much progress as possible. Returns true if it stopped because too much output is
  // unsent.
  bool Process();

  // Whether the connection is to be closed when the output is sent.
  bool is_finished() const { return is_finished_; }
  bool ended_mid_request() const { return ended_mid_request_; }
  // Whether a request has arrived whose response is not complete.
  bool is_answering() const { return exchange_.state_ != Exchange::State::kIdle; }
  bool is_receiving() const { return exchange_.state_ == State::kIdle && parser_.has_begun(); }
  // Whether a stream of events is being sent.
  bool is_streaming_events() const {
    return exchange_.is_streaming_body() && exchange_.wants_events_;
  }
  bool wants_input() const { return is_finished_ || unparsed_input().size() <= kMaxHeadBytes; }
  size_t buffered_bytes() const;

 private:
  using State = Exchange::State;

  std::string_view unparsed_input() const { return std::string_view(input_).substr(parsed_bytes_); }
  // Returns false if more input is needed.
  bool ReadRequest();
  void HandleExpectHeader();
  void HandleRequest();
  // Checks everything but the request's body, and returns its route. Returns null after sending a
  // refusal.
  const Route* AdmitRequest();
  // Returns the route for the request's method and `path`, or null.
  const Route* FindRoute(std::string_view path) const;
  void RefuseRoute(std::string_view path);
  bool CheckAccess(const Route& route);
  bool ReadParameters(const Route& route, std::string_view query);
  // Fails the current request with `problem`, whatever its state, and closes the connection.
  void FailAndClose(const Problem& problem);
  void EndExchange();

  const HttpConfig* const http_config_;
  Channel* const channel_;
  Parser parser_;
  Exchange exchange_;
  std::string input_;
  size_t parsed_bytes_ = 0;  // bytes of `input_` already parsed
  bool is_reading_body_ = false;
  bool input_ended_ = false;
  std::optional<Problem> shutdown_reason_;
  bool is_retired_ = false;
  bool is_revoked_ = false;
  bool is_finished_ = false;
  bool ended_mid_request_ = false;
  // When the current timeout began. Progress resets this to Never, and the next CheckTimeouts()
  // sets it again.
  Time timeout_started_at_ = Time::Never();
};

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_HTTP_SESSION_H_
