// Lets a node behave like an older release, so that recordings of that release can still be rerun.
#ifndef TIDEMARK_NODE_RAFT_BEHAVIOR_H_
#define TIDEMARK_NODE_RAFT_BEHAVIOR_H_

#include <cstdint>

namespace tidemark::raft {

// Selects the release whose behavior a node reproduces. A recording is rerun with the behavior of
// the release that made it, so a change to what a node outputs for a given input needs a new value
// here, and a rule in node/raft/rules.h or node/server/rules.h that is on from that value.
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
  kNewest = kRelease10,
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_BEHAVIOR_H_
