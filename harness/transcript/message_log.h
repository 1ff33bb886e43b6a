// Tracks the messages to and from the nodes during a replay: output not yet compared, unanswered
// requests, and the history for reports and recordings.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_MESSAGE_LOG_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_MESSAGE_LOG_H_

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
#include "harness/transcript/recent_messages.h"
#include "harness/transcript/recording.h"
#include "harness/transcript/requests.h"

namespace tidemark::transcript {

// A node's message or exit, formatted as a transcript line.
struct Arrival {
  std::string text;
  std::string node;
  Time at;
  size_t line = 0;                     // index of the script line being played on arrival
  size_t number = 0;                   // position among all exchanged messages
  std::optional<size_t> request = {};  // script line index of the request it answers
};

class Conversation {
 public:
  // If `trace` is true, keeps all messages and directives instead of only the recent messages.
  // `recording` may be null.
  Conversation(bool trace, Recording* recording)
      : trace_(trace), recording_(recording), exchanges_(trace) {}

  void TraceDirective(Time now, std::string_view text);
  void RecordDirective(Time now, std::string_view text);

  // Records bytes sent to a node. `is_message` is false for the arbitrary bytes of a `raw`
  // directive.
  void Send(Time now, const std::string& bytes, bool is_message);
  // Registers a request after Send has recorded it. Returns the request's number in requests().
  size_t Ask(Request request, std::string bytes);
  // Marks the open requests to a killed or restarted node as lost.
  void Lose(const std::string& node) { requests_.Lose(node); }

  // Appends the nodes' new output to waiting(), except messages for which `take` returns true.
  // `line` is the script line being played. Returns the index of the first appended element.
  size_t Hear(cluster::World* world, size_t line,
              const std::function<bool(const cluster::Line&, const Arrival&)>& take);
  // The nodes' output that Take has not returned yet, oldest first.
  const std::deque<Arrival>& waiting() const { return waiting_; }
  std::optional<Arrival> Take();

  const OpenRequests& requests() const { return requests_; }
  // Returns whether a node has sent a message to a peer that the transcript only simulates.
  bool peer_spoken_to() const { return peer_spoken_to_; }
  // Advice about a reply with a malformed in_reply_to, such as 1.0. Empty if there was no such
  // reply.
  const std::string& spelling_advice() const { return spelling_advice_; }
  std::vector<RoundTrip> TakeRoundTrips() { return std::move(round_trips_); }
  Exchanges& exchanges() { return exchanges_; }

 private:
  // These overloads record the message or exit just added to waiting(), and update the open
  // requests.
  void Follow(const cluster::Line& line, const cluster::World& world);
  void Follow(const cluster::Exit& exit, const cluster::World& world);
  // Stores a message or directive in `exchanges_`, and returns its position.
  size_t Remember(Time at, Exchange::Kind kind, std::string text);

  const bool trace_;
  Recording* const recording_;
  Exchanges exchanges_;
  std::deque<Arrival> waiting_;
  OpenRequests requests_;
  std::vector<RoundTrip> round_trips_;  // indexed by request number
  std::set<std::string> clients_;       // senders of requests
  bool peer_spoken_to_ = false;
  std::string spelling_advice_;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_MESSAGE_LOG_H_
