// Lets a node behave like an older release, so that recordings of that release can still be rerun.
#ifndef TIDEMARK_NODE_RAFT_BEHAVIOR_H_
#define TIDEMARK_NODE_RAFT_BEHAVIOR_H_

#include <cstdint>

namespace tidemark::raft {

// The release whose rules a node follows. A recording is rerun by the rules of the release that
// made it, so a change to what a step puts out needs a new value. Each includes those before it.
enum class Behavior : uint8_t {
  kRelease02 = 2,
  // A leader pings peers that are late, and the election timeouts adapt (timeouts.h).
  kRelease03,
  // Commands leave kReservedRoom free, and a leader whose disk is full hands over only to a
  // majority that can do without it. A leader ticks more often at both ends of its term.
  kRelease04,
  // A snapshot comes sooner if short entries are costly to replay. Forwarded reads have a window. A
  // peer's state is compared after it has connected.
  kRelease05,
  // A poll begins before the writes that arrive after it, and reports its progress before it fails.
  // After a full disk, the freed space stays reserved for snapshots. A founder that is
  // silent_until_contacted measures the round trip.
  kRelease06,
  // A forwarded read keeps its place in the window until the leader has answered. A preferred
  // leader that fails is tried less and less often, and an operator's transfer holds for long.
  kRelease07,
  // LinkShare limits forwarded reads. A read with a staleness bound does not fail as stale while
  // the leader is reachable and only its entries are late. A leader keeps its log for a peer that
  // is loading a snapshot.
  kRelease08,
  kNewest = kRelease08,
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_BEHAVIOR_H_
