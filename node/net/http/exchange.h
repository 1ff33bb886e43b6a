// One request on its way to its response: all that a route reads and does.
#ifndef TIDEMARK_NODE_NET_HTTP_EXCHANGE_H_
#define TIDEMARK_NODE_NET_HTTP_EXCHANGE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/net/clients/rights.h"
#include "node/net/http/problem.h"
#include "node/net/http/request.h"
#include "node/net/http/routes.h"
#include "protocol/requests.h"

namespace tidemark::http {

inline constexpr std::string_view kJson = "application/json";
inline constexpr std::string_view kEventStream = "text/event-stream; charset=utf-8";

// A further step of a route. It is dropped if the connection has ended meanwhile.
using Step = std::function<void(Exchange*)>;
// Any thread may call it, once. The step then runs in the connection's thread.
using Resume = std::function<void(Step)>;

// What lies outside of HTTP: a connection, or a test.
class Channel {
 public:
  virtual ~Channel() = default;
  // What is appended to this is sent.
  virtual std::string* Output() = 0;
  // Whether the client has so much to read that nothing more is to be prepared for it.
  virtual bool Congested() const = 0;
  virtual uint64_t MaxBodyBytes() const = 0;
  // The present time, as the header Date has it.
  virtual std::string_view Date() const = 0;
  // Returns the refusal, if the node has too many connections for such a request.
  virtual std::optional<Problem> CheckAdmission(net::AdmissionClass request) = 0;
  // Returns what a request with this Authorization may do; nullopt if that is not valid.
  virtual std::optional<net::Rights> RightsWith(std::optional<std::string_view> authorization) = 0;
  // `bytes` is about what the request holds. The reply goes to Conversation::Answer.
  virtual void Submit(protocol::ClientRequest&& request, size_t bytes) = 0;
  // Its step goes to Conversation::Run.
  virtual Resume NewResume() = 0;
  // A client was refused, and the operator should know why.
  virtual void Report(const std::string& problem) = 0;
};

struct Parameter {
  std::string_view name;  // the route's
  std::string value;      // UTF-8, without escapes
  bool has_value = true;  // false for a name without "="
};

// Each step of a route ends with exactly one of Respond, Fail, EndBody and Abort, which end the
// exchange, or of Ask, WhenSent and Suspend, which name the next step. No step may keep the
// pointer.
class Exchange {
 public:
  using OnReply = std::function<void(protocol::Reply&&, Exchange*)>;

  const Site& site() const { return *site_; }
  // These stay valid during all steps, but only the first one has the request's body.
  const Request& request() const { return *request_; }
  const std::string& key() const { return key_; }  // what stands for "{key}", without escapes
  const std::vector<Parameter>& parameters() const { return parameters_; }
  const net::Rights& rights() const { return rights_; }
  // Returns null if the request has no such parameter.
  const std::string* Find(std::string_view parameter) const;
  // Removes this parameter and makes its value the key. Returns false if the request has none.
  [[nodiscard]] bool TakeKeyFrom(std::string_view parameter);
  // Whether the route has server-sent events, and the client prefers them.
  bool wants_events() const { return wants_events_; }
  uint64_t max_line_bytes() const { return channel_->MaxBodyBytes(); }

  // Further headers of the response are appended to this, each with its "\r\n". Text from outside
  // must be escaped (url.h).
  std::string* headers() { return &headers_; }
  void Respond(int status, std::string_view content_type, std::string_view body);
  // After BeginBody, a stream of events gets it as its last event, and another body is cut off. So
  // does a stream that has not begun, if the problem is temporary.
  void Fail(const Problem& problem);

  // Gives a request to the node, or fails if the client's rights do not allow it. A route that
  // needs no access may ask anything.
  void Ask(protocol::ClientRequest request, OnReply then);
  // Runs `then` when the client has read most of what it was sent.
  void WhenSent(Step then);
  // For what another thread has to do.
  Resume Suspend();
  // From now on the exchange may take long, so it is ended if the node is told to stop. Only for
  // requests without an effect.
  void MayWaitLong() { waits_long_ = true; }
  // The same, and it is also ended if the client closes its side. While nothing is sent, that is
  // the only sign that the client has gone.
  void MayWaitSilently() { waits_long_ = waits_silently_ = true; }

  // Begins a response with status 200 whose body follows in pieces. Returns false for a HEAD
  // request: the exchange has ended then.
  [[nodiscard]] bool BeginBody(std::string_view content_type,
                               std::optional<uint64_t> length = std::nullopt);
  bool in_body() const { return body_ != Body::kNotBegun; }
  void Write(std::string_view piece);
  // The same two for server-sent events.
  [[nodiscard]] bool BeginEvents();
  void WriteEvents(std::string_view events);
  void EndBody();
  // Closes the connection, so that the client sees that the body is incomplete.
  void Abort();

 private:
  friend class Conversation;
  enum class State { kIdle, kInStep, kAsked, kAwaitsRoom, kSuspended, kEnded };
  enum class Body { kNotBegun, kPlain, kChunked };

  Exchange(const Site* site, const Request* request, Channel* channel);
  ~Exchange();

  void Begin();
  void Leave(State next);
  // Writes the status and the headers, but not the length and the empty line.
  void WriteHead(int status, std::string_view content_type);

  const Site* const site_;
  const Request* const request_;
  Channel* const channel_;
  State state_ = State::kIdle;
  net::Rights rights_;
  bool hides_value_ = false;  // of the reply that is awaited
  std::string key_;
  std::vector<Parameter> parameters_;
  std::string headers_;
  OnReply on_reply_;
  Step on_room_;
  Body body_ = Body::kNotBegun;
  bool wants_events_ = false;
  bool waits_long_ = false;
  bool waits_silently_ = false;
  bool closes_ = false;  // the connection ends with this exchange
};

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_EXCHANGE_H_
