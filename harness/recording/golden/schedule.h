// What was done to the nodes of a recorded test, and what they answered.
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

// A field of a request that a client has copied from an answer, such as its session token. Another
// run has other values there.
struct Copied {
  std::string field;
  size_t source = 0;  // the request that had this answer
  std::string source_field;
};

struct Asked {
  std::string client;
  std::string node;
  json::Json body;
  std::optional<int64_t> msg_id;          // without one, it needs no answer
  std::optional<json::Json> answer = {};  // the body
  std::vector<Copied> copied = {};
};

struct Action {
  enum class Kind { kRequest, kAnswer, kFault };
  Kind kind = Kind::kRequest;
  int64_t us = 0;                       // since the first action
  size_t request = 0;                   // in Schedule::requests
  std::vector<std::string> lines = {};  // of a fault: directives
  std::string leader = {};  // before a fault, of Tidemark's nodes; empty if there was none
};

struct Schedule {
  Launch launch;
  std::set<std::string> founders;
  std::set<std::string> services;
  bool lone = false;                // there is one node and no service
  std::optional<int64_t> delay_ms;  // of messages between nodes, if there were any
  int64_t usual_silence_us = 0;     // of gossip, on the link where it is longest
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
// Returns one that starts only the recorded nodes, and plays their other peers like clients. It has
// neither flags nor faults.
std::string InputsOnly(const Timeline& timeline);

// Finds the request to which an answer belongs. Another node than the asked one may give it.
class Requesters {
 public:
  void Add(const Asked& request, size_t index);
  // Each request is found only once.
  std::optional<size_t> Take(const std::string& node, const std::string& client,
                             const json::Json& body);

 private:
  // By client, msg_id and node. Of equal ones, the oldest is first.
  std::multimap<std::tuple<std::string, int64_t, std::string>, size_t> open_;
};

// Follows which of Tidemark's nodes leads, by the messages that arrive.
class LeaderWatch {
 public:
  void Arrived(const std::string& from, std::string_view type, int64_t term, int64_t us);
  // Empty if none has been heard lately.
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
