// Follows the conversation with the nodes while a transcript is played: what came and was not
// compared yet, which requests have no answer, and what a report or a recording needs.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_CONVERSATION_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_CONVERSATION_H_

#include <cstddef>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/world.h"
#include "common/base/time.h"
#include "harness/transcript/exchanges.h"
#include "harness/transcript/recording.h"
#include "harness/transcript/requests.h"

namespace tidemark::transcript {

// A message from a node, or the end of a node, written as a line of a transcript.
struct Arrival {
  std::string text;
  std::string node;
  Time at;
  size_t line = 0;                     // index of the script's line at which it arrived
  size_t number = 0;                   // its position among all exchanges
  std::optional<size_t> request = {};  // index of the line whose request it answers
};

class Conversation {
 public:
  // If `trace` is true, all exchanges are kept, with the directives. `recording` may be null.
  Conversation(bool trace, Recording* recording)
      : trace_(trace), recording_(recording), exchanges_(trace) {}

  void TraceDirective(Time now, std::string_view text);
  void RecordDirective(Time now, std::string_view text);

  // To be called for what is sent to a node. `is_message` is false for a `raw`, which can be
  // anything.
  void Send(Time now, const std::string& bytes, bool is_message);
  // To be called after Send for a request. Returns its number in requests().
  size_t Ask(Request request, std::string bytes);
  // To be called when a node is killed: it answers no request any more.
  void Lose(const std::string& node) { requests_.Lose(node); }

  // Takes what the world has seen since the last call: it has arrived at this line of the script.
  // Returns the position of the first new one in waiting(). `take` is offered each message;
  // if it returns true, that message does not wait.
  size_t Hear(cluster::World* world, size_t line,
              const std::function<bool(const cluster::Line&, const Arrival&)>& take);
  // What came and was not taken yet, oldest first.
  const std::deque<Arrival>& waiting() const { return waiting_; }
  std::optional<Arrival> Take();

  const OpenRequests& requests() const { return requests_; }
  // Returns whether a node has sent something to a peer that the transcript plays.
  bool peer_spoken_to() const { return peer_spoken_to_; }
  // Empty unless a reply has had an in_reply_to such as 1.0, which answers no request.
  const std::string& spelling_advice() const { return spelling_advice_; }
  std::vector<RoundTrip> TakeRoundTrips() { return std::move(round_trips_); }
  Exchanges& exchanges() { return exchanges_; }

 private:
  // These are called for the newest of waiting().
  void Follow(const cluster::Line& line, const cluster::World& world);
  void Follow(const cluster::Exit& exit, const cluster::World& world);
  // Stores an exchange and returns its position.
  size_t Remember(Time at, Exchange::Kind kind, std::string text);

  const bool trace_;
  Recording* const recording_;
  Exchanges exchanges_;
  std::deque<Arrival> waiting_;
  OpenRequests requests_;
  std::vector<RoundTrip> round_trips_;  // by the number of the request
  std::set<std::string> clients_;       // senders of requests
  bool peer_spoken_to_ = false;
  std::string spelling_advice_;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_CONVERSATION_H_
