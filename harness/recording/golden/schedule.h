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
struct CopiedField {
  std::string field;
  size_t source_request = 0;  // the request whose reply had the value
  std::string source_field;
};

struct RecordedRequest {
  std::string client;
  std::string node;
  json::Json body;
  std::optional<int64_t> msg_id;         // nullopt if the request expects no reply
  std::optional<json::Json> reply = {};  // the recorded reply's body
  std::vector<CopiedField> copied_fields = {};
};

struct Action {
  enum class Kind { kRequest, kReply, kFault };
  Kind kind = Kind::kRequest;
  int64_t time_us = 0;                        // since the first action
  size_t request_index = 0;                   // an index into Schedule::requests
  std::vector<std::string> fault_lines = {};  // for kFault: the transcript directives
  std::string leader = {};  // for kFault: the leader at that time; empty if unknown
};

struct Schedule {
  LaunchOptions launch;
  std::set<std::string> initial_nodes;
  std::set<std::string> services;
  bool is_single_node = false;      // there is one node and no service
  std::optional<int64_t> delay_ms;  // the median delay between nodes, if they exchanged messages
  int64_t gossip_interval_us = 0;   // the typical gossip interval on the slowest link
  std::vector<RecordedRequest> requests;
  std::vector<Action> actions;  // in order
};

Schedule BuildSchedule(const Timeline& timeline);

// Returns the lines with which a transcript begins.
std::vector<std::string> HeaderLines(const Schedule& schedule, int64_t seed = 1);
// Returns a request as a line of a transcript.
std::string InputLine(const RecordedRequest& request, const json::Json& body);
// Returns a transcript with requests and faults at their times, and without answers.
std::string FormatRequestsAndFaults(const Schedule& schedule);
// Returns a transcript without flags or faults that starts only the recorded nodes. Its inputs are
// the messages that they received from clients and unrecorded nodes.
std::string FormatExternalInputs(const Timeline& timeline);

// Matches replies to pending requests. A reply may come from a node other than the one asked.
class PendingRequests {
 public:
  void Add(const RecordedRequest& request, size_t index);
  // Returns the index of the request that the reply `body` answers, and removes it from the pending
  // ones.
  std::optional<size_t> TakeAnswered(const std::string& node, const std::string& client,
                                     const json::Json& body);

 private:
  // The pending requests by client, msg_id and node, oldest first among duplicates.
  std::multimap<std::tuple<std::string, int64_t, std::string>, size_t> index_by_request_;
};

// Tracks which Tidemark node is the leader, from the append_entries that arrive.
class LeaderTracker {
 public:
  void OnMessageArrived(const std::string& from, std::string_view type, int64_t term,
                        int64_t time_us);
  // Returns the leader at time `time_us`; empty if none has been heard from recently.
  std::string LeaderAt(int64_t time_us) const;

 private:
  std::string leader_;
  int64_t term_ = 0;
  int64_t last_contact_us_ = 0;
};

// Returns the member of an object, if it is an integer.
std::optional<int64_t> IntegerField(const json::Json& object, std::string_view name);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_GOLDEN_SCHEDULE_H_
