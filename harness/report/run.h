// What happened in a run of a distributed system, ready to be drawn: a page, an SVG or text.
//
// All times are microseconds from the beginning of the run.
#ifndef TIDEMARK_HARNESS_REPORT_RUN_H_
#define TIDEMARK_HARNESS_REPORT_RUN_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace tidemark::report {

// Stands for "no lane", "no event" and "no such time".
constexpr int64_t kNone = -1;

// Later times in a file are drawn at this one, so that the sum of two times cannot overflow.
constexpr int64_t kMaxTimeUs = INT64_MAX / 4;

inline int64_t MillisToMicros(int64_t ms) { return std::min(ms, kMaxTimeUs / 1000) * 1000; }

// A row of the picture: a node, a service such as lin-kv, or a client's session.
struct Lane {
  std::string name;
  bool is_node = false;  // also true for a service (such as lin-kv), which is drawn like a node
  bool is_service = false;
};

// A message, or a local event such as a log line, fault or note.
struct Event {
  int64_t sent_us = 0;
  int64_t time_us = 0;   // when it arrived; if it never did, when it was sent
  int64_t from = kNone;  // the sender's lane; kNone for a cluster-wide event
  int64_t to = kNone;    // the recipient's lane; equals `from` for a non-message
  bool is_lost = false;
  std::string kind;  // a message's type, or "log", "fault", "note" or "border" (between tests)
  std::string text;  // a message's body, or the event's description
  size_t line = 0;   // the line in the source file, from 1; 0: none
  // The message counts as `is_lost` only because a hold lasted until the end.
  bool is_held = false;
};

// How a read was served, as far as its reply says.
struct ReadServiceText {
  std::string text;   // for example "served by n2 after it had waited 30 ms"
  std::string label;  // for example "waited 30 ms"; empty unless the read waited or was redirected
};

// A client's request and its reply.
struct Operation {
  enum class Outcome { kOk, kFailed, kIndeterminate };

  int64_t lane = kNone;
  int64_t invoked_us = 0;
  int64_t returned_us = kNone;
  Outcome outcome = Outcome::kIndeterminate;
  std::string request_text;  // for example "write x = 3"
  std::string reply_text;    // for example "ok" or "3"
  std::vector<std::string> keys;
  bool is_write = false;
  uint64_t min_index = 0;    // the minimum log index that the request demands; 0: none
  uint64_t reply_index = 0;  // the log index in the reply; 0: none
  int64_t node = kNone;      // the lane of the node that received the request
  bool is_wrong = false;     // its result violates a guarantee, or is not the expected one
  ReadServiceText read_service = {};
};

// A node's Raft state from `time_us` until its next NodeState.
struct NodeState {
  int64_t time_us = 0;
  int64_t lane = kNone;
  uint64_t term = 0;
  bool is_leader = false;
  uint64_t commit_index = 0;
  uint64_t applied_index = 0;
};

// A fault with a duration, drawn as a band across that time span.
struct FaultBand {
  int64_t from_us = 0;
  int64_t to_us = kNone;  // kNone: until the end of the run
  int64_t lane = kNone;   // kNone: the whole cluster
  std::string text;
};

// One line of the comparison of an expected message with the actual one.
struct DiffLine {
  std::string label;               // for example "expected"
  std::vector<std::string> parts;  // alternately matching and differing pieces of the line
};

struct Problem {
  std::string check;  // the broken guarantee, or a label such as "mismatch"
  std::string text;
  int64_t time_us = kNone;
  std::vector<size_t> operations;  // indexes into Run::operations
  std::vector<DiffLine> diff = {};
};

struct Run {
  std::string title;
  std::string source;  // the file or command that the run comes from
  // False if the file does not say when things happened, but only in which order.
  bool has_times = true;
  // False if the file has only requests, so that it does not say whether they were answered.
  bool has_replies = true;
  std::vector<Lane> lanes;             // the diagram's rows: nodes before client sessions
  std::vector<Event> events;           // in the order of time_us
  std::vector<Operation> operations;   // in the order of invoked_us
  std::vector<NodeState> node_states;  // in the order of time_us
  std::vector<FaultBand> fault_bands;
  std::vector<Problem> problems;
  std::string notice;  // a notice for the reader, such as what was omitted; may be empty

  int64_t end_us() const;
};

// Marks the services, and reorders the lanes: nodes and then services by their names, then sessions
// in the order in which they appeared.
void PutNodesFirst(Run* run);

// Returns each operation's row within its lane, from 0. Operations that overlap get different rows.
// One without an answer keeps its row until a later operation of its session begins.
std::vector<int64_t> AssignOperationRows(const Run& run);

// Returns the part of the run that overlaps this time span, and renumbers the operations in
// `problems` to match.
Run SliceByTime(const Run& run, int64_t from_us, int64_t to_us);

// Returns the time of the first problem that has one, or else the end of the run.
int64_t FocusTimeUs(const Run& run);

// Returns this `fraction` of the run's duration around FocusTimeUs(run), mostly before that time.
// Sets `notice` to say what is omitted.
Run SliceAroundFocus(const Run& run, double fraction);
// Returns a time range of the run with at most `max_items` events and operations, around its first
// problem or its end. The result is larger only if a single instant has more.
Run Excerpt(const Run& run, size_t max_items);

// Returns a text like "needed ≥ 42, got 39" if a read's reply has a lower log index than its
// request demanded; otherwise "".
std::string DescribeStaleIndex(const Operation& operation);

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_RUN_H_
