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
    kNote,         // a line that is not a message; `text` is the whole line
    kFromOutside,  // received from an unrecorded sender, such as a client
    kToOutside,    // sent to an unrecorded recipient, such as a client
    kDelivered,    // between recorded nodes; `time_us` is when it arrived
    kLost,         // sent between recorded nodes but lost; `time_us` is the send time
    kKill,         // the node was killed; `time_us` is its last recorded activity
    kExit,         // the node ended by itself
    kRestart,      // the node restarted, or started for the first time to join the cluster
  };
  Kind kind = Kind::kNote;
  int64_t time_us = 0;
  // The node where it happened; between nodes, the sender (`src` may be a client).
  std::string node;
  std::string src = {};
  std::string dest = {};
  std::string type = {};
  std::string text = {};  // the message body
  int64_t sent_us = 0;
  bool is_wipe = false;  // for kRestart: the node lost its data
  // The number of a request on its client connection; the reply has the same number. It replaces
  // the msg_id, which `node serve` does not record.
  std::optional<int64_t> request_number = {};
};

// The events of one test, ordered so that no message arrives before it was sent, even if the clocks
// disagree.
struct Timeline {
  std::set<std::string> recorded_nodes;
  std::set<std::string> initial_nodes;  // whether recorded or not
  // The nodes whose recording does not begin with an empty store.
  std::set<std::string> nodes_with_data;
  // The nodes connect to each other, which takes a while after a start.
  bool uses_connections = false;
  // The last recorded activity of each node that is known to have stopped before the test's end.
  std::map<std::string, int64_t> stop_us_by_node;
  std::vector<LaunchOptions> launches;  // one per start of a node
  std::vector<Event> events;            // in order; times count from the first test's first event
};

// Groups the recorded processes into tests, and returns each test's timeline, in order.
std::vector<Timeline> BuildTimelines(std::vector<Boot> boots);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_TIMELINE_H_
