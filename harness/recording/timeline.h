// Orders what several nodes were recorded to do, and tells the tests apart to which it belongs.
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
    kNote,     // `text` is the whole line
    kHeard,    // from somebody who was not recorded, such as a client
    kSaid,     // to such a one
    kPassed,   // between recorded nodes; `us` is when it arrived
    kLost,     // the same, but it never arrived; `us` is when it was sent
    kKill,     // at the node's last sign of life
    kEnd,      // the node ended by itself
    kRestart,  // also the first start of a node that joins later
  };
  Kind kind = Kind::kNote;
  int64_t us = 0;
  std::string node;  // of a message between nodes, the sender; `src` may be a client
  std::string src = {};
  std::string dest = {};
  std::string type = {};
  std::string text = {};  // of the body
  int64_t sent_us = 0;
  bool wipes = false;  // of a restart: the node has lost its data
  // Of a request on a connection, and of its answer. It stands for the msg_id, which `node serve`
  // does not record.
  std::optional<int64_t> number = {};
};

// One test. No message arrives before it was sent, whatever the clocks say.
struct Timeline {
  std::set<std::string> recorded;
  std::set<std::string> founders;  // the nodes that it began with, whether recorded or not
  std::set<std::string> had_data;  // the nodes whose recording does not begin with an empty store
  bool connects = false;  // the nodes connect to each other, which takes a while after a start
  // The last sign of life of each node that is known not to have run until the end.
  std::map<std::string, int64_t> gone_us;
  std::vector<Launch> launches;  // of each start
  std::vector<Event> events;     // in order; times count from the first one of the first test
};

// Returns the tests in order.
std::vector<Timeline> TimelinesOf(std::vector<Boot> boots);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_TIMELINE_H_
