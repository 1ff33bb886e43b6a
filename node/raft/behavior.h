// Lets a node behave like an older release, so that recordings of that release can still be rerun.
#ifndef TIDEMARK_NODE_RAFT_BEHAVIOR_H_
#define TIDEMARK_NODE_RAFT_BEHAVIOR_H_

#include <cstdint>

namespace tidemark::raft {

// Selects which release's behavior a node reproduces, so that a recorded run replays exactly. Any
// change to a node's output for a given input needs a new value here. It also needs a switch, on
// from that value, in node/raft/rules.h or node/server/rules.h.
enum class Behavior : uint8_t {
  kRelease02 = 2,
  kRelease03,
  kRelease04,
  kRelease05,
  kRelease06,
  kRelease07,
  kRelease08,
  kRelease09,
  kRelease10,
  kRelease15,
  kNewest = kRelease15,
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_BEHAVIOR_H_
