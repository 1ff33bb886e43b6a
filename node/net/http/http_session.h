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

class Conversation {
 public:
  // `site` and `channel` must outlive this object.
  Conversation(const Site* site, Channel* channel);

  // The next four methods report events. Call Advance() after each of them.
  void Receive(std::string_view bytes);
  void EndInput() { input_ended_ = true; }
  void Answer(protocol::Reply&& reply);
  void Run(const Step& step);
  // Closes the connection after the current request. An incomplete or long-running request fails
  // with `why`. A long poll still gets the server's reply first.
  void Finish(Problem why);
  // Arranges for a later response to close the connection, with `Connection: close`. No request is
  // refused.
  void Retire() { is_retired_ = true; }
  // Closes the connection after the response to the current request.
  void CloseAfterResponse() { exchange_.closes_ = true; }
  // Like Finish(), but also cuts off a response body that is being streamed.
  void Revoke(Problem why);
  // Checks the timeouts; call it once a second. `reads` is false while the node has paused reading.
  // Returns false if the connection should be closed without sending the remaining output.
  [[nodiscard]] bool CheckTime(Time now, bool reads);
  // Resets the idle timer, because the client has read some output.
  void NoteSent() {
    if (!is_receiving()) since_ = Time::Never();
  }

  // Makes as much progress as possible. Returns true if it stopped because too much output is
  // unsent.
  bool Advance();

  // Whether the connection is to be closed when the output is sent.
  bool over() const { return over_; }
  bool ended_within_request() const { return ended_within_request_; }
  // Whether a request has arrived whose response is not complete.
  bool is_answering() const { return exchange_.state_ != Exchange::State::kIdle; }
  bool is_receiving() const { return exchange_.state_ == State::kIdle && parser_.begun(); }
  // Whether a stream of events is being sent.
  bool watches() const { return exchange_.in_body() && exchange_.wants_events_; }
  bool wants_input() const { return over_ || unread().size() <= kMaxHeadBytes; }
  size_t buffered_bytes() const;

 private:
  using State = Exchange::State;

  std::string_view unread() const { return std::string_view(input_).substr(read_); }
  // Returns false if more input is needed.
  bool ReadRequest();
  void HandleHead();
  void HandleRequest();
  // Checks everything but the request's body, and returns its route. Returns null after sending a
  // refusal.
  const Route* Admit();
  // Returns the route for the request's method and `path`, or null.
  const Route* FindRoute(std::string_view path) const;
  void RefuseRoute(std::string_view path);
  bool CheckAccess(const Route& route);
  bool ReadParameters(const Route& route, std::string_view query);
  // Fails the current request with `problem`, whatever its state, and closes the connection.
  void Break(const Problem& problem);
  void EndExchange();

  const Site* const site_;
  Channel* const channel_;
  Parser parser_;
  Exchange exchange_;
  std::string input_;
  size_t read_ = 0;  // bytes of `input_` already parsed
  bool in_body_ = false;
  bool input_ended_ = false;
  std::optional<Problem> finish_;
  bool is_retired_ = false;
  bool revoked_ = false;
  bool over_ = false;
  bool ended_within_request_ = false;
  // When the current timeout began. Progress resets this to Never, and the next CheckTime() sets it
  // again.
  Time since_ = Time::Never();
};

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_HTTP_SESSION_H_
