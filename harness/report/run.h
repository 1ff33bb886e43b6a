// What happened in a run of a distributed system, ready to be drawn: a page, an SVG or text.
//
// All times are microseconds from the beginning of the run.
#ifndef TIDEMARK_HARNESS_REPORT_RUN_H_
#define TIDEMARK_HARNESS_REPORT_RUN_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace tidemark::report {

// Stands for "no lane", "no event" and "no such time".
constexpr int64_t kNone = -1;

// A row of the picture: a node, a service such as lin-kv, or a client's session.
struct Lane {
  std::string name;
  bool is_node = false;  // also of a service, which is drawn like a node
  bool is_service = false;
};

// A message, or something that happened at one place.
struct Event {
  int64_t sent_us = 0;
  int64_t at_us = 0;     // when it arrived; for a lost message, when it was sent
  int64_t from = kNone;  // a lane; both are kNone for what concerns the whole cluster
  int64_t to = kNone;    // equals `from` if this is no message
  bool lost = false;
  std::string kind;  // a message's type; "log", "fault", "note" or "border" (of a test)
  std::string text;  // a message's body, or words
  size_t line = 0;   // in the file, from 1
};

// What a session asked for, and the answer.
struct Operation {
  enum class Outcome { kOk, kFailed, kOpen };

  int64_t lane = kNone;
  int64_t invoked_us = 0;
  int64_t returned_us = kNone;
  Outcome outcome = Outcome::kOpen;
  std::string asked;     // for example "write x = 3"
  std::string answered;  // for example "ok" or "3"
  std::vector<std::string> keys;
  bool writes = false;
  uint64_t need = 0;          // the index that the request carried; 0: none
  uint64_t index = 0;         // the index that the answer carried; 0: none
  int64_t node = kNone;       // the lane that was asked
  int64_t served_by = kNone;  // the lane that answered, if the answer names it
  bool wrong = false;         // a violation names it
};

// From here on, until its next State, a node is in this state.
struct State {
  int64_t at_us = 0;
  int64_t lane = kNone;
  uint64_t term = 0;
  bool leads = false;
  uint64_t commit = 0;
  uint64_t applied = 0;
};

// A fault that lasts.
struct Band {
  int64_t from_us = 0;
  int64_t to_us = kNone;  // kNone: until the end of the run
  int64_t lane = kNone;   // kNone: the whole cluster
  std::string text;
};

// A line of the comparison of what was expected with what came.
struct DiffLine {
  std::string label;               // for example "expected"
  std::vector<std::string> parts;  // of its text; every second one differs
};

struct Problem {
  std::string check;  // the guarantee that was broken
  std::string text;
  int64_t at_us = kNone;
  std::vector<size_t> operations;  // places in Run::operations
  std::vector<DiffLine> diff = {};
};

struct Run {
  std::string title;
  std::string source;  // the file's name
  // False if the file does not say when things happened, but only in which order.
  bool has_times = true;
  std::vector<Lane> lanes;            // nodes first
  std::vector<Event> events;          // in the order of at_us
  std::vector<Operation> operations;  // in the order of invoked_us
  std::vector<State> states;          // in the order of at_us
  std::vector<Band> bands;
  std::vector<Problem> problems;
  std::string left_out;  // for the reader: what is missing; empty: nothing

  int64_t end_us() const;
};

// Marks the services, and reorders the lanes: nodes and then services by their names, then sessions
// in the order in which they appeared.
void PutNodesFirst(Run* run);

// Returns the part of the run that touches this span of time. Numbers in `problems` stay right.
Run Window(const Run& run, int64_t from_us, int64_t to_us);

// Returns the time of the first problem, or the end of the run.
int64_t MostInteresting(const Run& run);

// Returns the given share of the run's time, around the most interesting moment: mostly what led to
// it. `left_out` says what is missing.
Run Around(const Run& run, double share);
// The same, with at most this many events and operations. (A single moment may have more.)
Run Excerpt(const Run& run, size_t max);

// Returns, for example, "needed ≥ 42, got 39" if an answer is older than its request asked for;
// otherwise an empty text.
std::string TooOld(const Operation& operation);

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_RUN_H_
