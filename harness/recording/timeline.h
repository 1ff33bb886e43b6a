// Puts the recorded events of several nodes in order, and splits them into separate tests.
#ifndef TIDEMARK_HARNESS_RECORDING_TIMELINE_H_
#define TIDEMARK_HARNESS_RECORDING_TIMELINE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "harness/recording/boot.h"

namespace tidemark::recording {

struct Event {
  enum class Kind {
    kNote,     // a line that is not a message; `text` is the whole line
    kHeard,    // received from an unrecorded sender, such as a client
    kSaid,     // sent to an unrecorded recipient, such as a client
    kPassed,   // between recorded nodes; `us` is when it arrived
    kLost,     // sent between recorded nodes but lost; `us` is the send time
    kKill,     // the node was killed; `us` is its last recorded activity
    kEnd,      // the node ended by itself
    kRestart,  // the node restarted, or started for the first time to join the cluster
  };
  Kind kind = Kind::kNote;
  int64_t us = 0;
  // The node where it happened; between nodes, the sender (`src` may be a client).
  std::string node;
  std::string src = {};
  std::string dest = {};
  std::string type = {};
  std::string text = {};  // the message body
  int64_t sent_us = 0;
  bool wipes = false;  // for kRestart: the node lost its data
  // The number of a request on its client connection; the reply has the same number. It replaces
  // the msg_id, which `node serve` does not record.
  std::optional<int64_t> number = {};
};

// The events of one test, ordered so that no message arrives before it was sent, even if the clocks
// disagree.
struct Timeline {
  std::set<std::string> recorded;
  std::set<std::string> founders;  // the initial nodes, whether recorded or not
  std::set<std::string> had_data;  // the nodes whose recording does not begin with an empty store
  bool connects = false;  // the nodes connect to each other, which takes a while after a start
  // The last recorded activity of each node that is known to have stopped before the test's end.
  std::map<std::string, int64_t> gone_us;
  std::vector<Launch> launches;  // one per start of a node
  std::vector<Event> events;     // in order; times count from the first test's first event
};

// Groups the recorded processes into tests, and returns each test's timeline, in order.
std::vector<Timeline> TimelinesOf(std::vector<Boot> boots);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_TIMELINE_H_
