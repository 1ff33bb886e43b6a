// The requests, faults and replies of one recorded test, in a form that can be replayed.
#ifndef TIDEMARK_HARNESS_RECORDING_GOLDEN_SCHEDULE_H_
#define TIDEMARK_HARNESS_RECORDING_GOLDEN_SCHEDULE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "common/json/json.h"
#include "harness/recording/timeline.h"

namespace tidemark::recording {

// A request field that the client copied from an earlier reply, such as a session token. Its value
// differs between runs.
struct Copied {
  std::string field;
  size_t source = 0;  // the request whose reply had the value
  std::string source_field;
};

struct Asked {
  std::string client;
  std::string node;
  json::Json body;
  std::optional<int64_t> msg_id;          // nullopt if the request expects no reply
  std::optional<json::Json> answer = {};  // the recorded reply's body
  std::vector<Copied> copied = {};
};

struct Action {
  enum class Kind { kRequest, kAnswer, kFault };
  Kind kind = Kind::kRequest;
  int64_t us = 0;                       // microseconds since the first action
  size_t request = 0;                   // an index into Schedule::requests
  std::vector<std::string> lines = {};  // for kFault: the transcript directives
  std::string leader = {};              // for kFault: the leader at that time; empty if unknown
};

struct Schedule {
  Launch launch;
  std::set<std::string> founders;
  std::set<std::string> services;
  bool lone = false;                // there is one node and no service
  std::optional<int64_t> delay_ms;  // the median delay between nodes, if they exchanged messages
  int64_t usual_silence_us = 0;     // the typical gossip interval on the slowest link
  std::vector<Asked> requests;
  std::vector<Action> actions;  // in order
};

Schedule ScheduleOf(const Timeline& timeline);

// Returns the lines with which a transcript begins.
std::vector<std::string> Opening(const Schedule& schedule, int64_t seed = 1);
// Returns a request as a line of a transcript.
std::string InputLine(const Asked& request, const json::Json& body);
// Returns a transcript with requests and faults at their times, and without answers.
std::string RequestsOnly(const Schedule& schedule);
// Returns a transcript without flags or faults that starts only the recorded nodes. Its inputs are
// the messages that they received from clients and unrecorded nodes.
std::string InputsOnly(const Timeline& timeline);

// Matches replies to pending requests. A reply may come from a node other than the one asked.
class Requesters {
 public:
  void Add(const Asked& request, size_t index);
  // Returns the index of the request that the reply `body` answers, and removes it from the pending
  // ones.
  std::optional<size_t> Take(const std::string& node, const std::string& client,
                             const json::Json& body);

 private:
  // The pending requests by client, msg_id and node, oldest first among duplicates.
  std::multimap<std::tuple<std::string, int64_t, std::string>, size_t> open_;
};

// Tracks which Tidemark node is the leader, from the append_entries that arrive.
class LeaderWatch {
 public:
  void Arrived(const std::string& from, std::string_view type, int64_t term, int64_t us);
  // Returns the leader at time `us`; empty if none has been heard from recently.
  std::string LeaderAt(int64_t us) const;

 private:
  std::string leader_;
  int64_t term_ = 0;
  int64_t heard_us_ = 0;
};

// Returns the member of an object, if it is an integer.
std::optional<int64_t> IntegerAt(const json::Json& object, std::string_view name);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_GOLDEN_SCHEDULE_H_
