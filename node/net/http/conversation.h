// The HTTP of one connection, without I/O: bytes become requests, which are checked and given to
// their routes.
//
// A request begins when the one before it has ended. Otherwise a client pipelines a PUT and a GET,
// the read does not wait for the log, and misses the write.
#ifndef TIDEMARK_NODE_NET_HTTP_CONVERSATION_H_
#define TIDEMARK_NODE_NET_HTTP_CONVERSATION_H_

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

// For the headers, and again for the body, which gets a second more for each 64 KiB.
inline constexpr Duration kRequestTimeout = Duration::Millis(10'000);
// For a client that neither asks nor reads.
inline constexpr Duration kIdleTimeout = Duration::Millis(120'000);

class Conversation {
 public:
  // Both must outlive this object.
  Conversation(const Site* site, Channel* channel);

  // Each of these is to be followed by Advance.
  void Receive(std::string_view bytes);
  void EndInput() { input_ended_ = true; }
  void Answer(protocol::Reply&& reply);
  void Run(const Step& step);
  // The connection ends after the open request. If that may wait for long, or has not arrived
  // whole, it gets `why`.
  void Finish(Problem why);
  // The connection ends with the response to a later request, which says so. Nothing is refused.
  void Retire() { is_retired_ = true; }
  // The connection ends with the response to the present request.
  void CloseAfterResponse() { exchange_.closes_ = true; }
  // The same as Finish, but the body of a response is not completed either.
  void Revoke(Problem why);
  // To be called once a second. `reads` is false if the node has not read from the client. Returns
  // false if the connection is to be closed, without sending the rest.
  [[nodiscard]] bool CheckTime(Time now, bool reads);
  // The client has read something.
  void NoteSent() {
    if (!is_receiving()) since_ = Time::Never();
  }

  // Does all that can be done. Returns true if it has stopped because the channel is congested.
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
  // Checks all but the body. Returns null after it has refused the request.
  const Route* Admit();
  // Returns null if there is none.
  const Route* FindRoute(std::string_view path) const;
  void RefuseRoute(std::string_view path);
  bool CheckAccess(const Route& route);
  bool ReadParameters(const Route& route, std::string_view query);
  // Answers with `problem`, whatever the exchange waits for, and ends the connection.
  void Break(const Problem& problem);
  void EndExchange();

  const Site* const site_;
  Channel* const channel_;
  Parser parser_;
  Exchange exchange_;
  std::string input_;
  size_t read_ = 0;  // bytes at the beginning of `input_`
  bool in_body_ = false;
  bool input_ended_ = false;
  std::optional<Problem> finish_;
  bool is_retired_ = false;
  bool revoked_ = false;
  bool over_ = false;
  bool ended_within_request_ = false;
  Time since_ = Time::Never();  // the first CheckTime since the client has made progress
};

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_CONVERSATION_H_
