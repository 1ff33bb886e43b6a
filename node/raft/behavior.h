// Lets a node behave like an older release, so that recordings of that release can still be rerun.
#ifndef TIDEMARK_NODE_RAFT_BEHAVIOR_H_
#define TIDEMARK_NODE_RAFT_BEHAVIOR_H_

#include <cstdint>

namespace tidemark::raft {

// The release whose rules a node follows. A recording is rerun by the rules of the release that
// made it, so any change to the output of a step needs a new value here. Each value includes the
// changes of the earlier values.
enum class Behavior : uint8_t {
  kRelease02 = 2,
  // A leader pings peers that are late, and the election timeouts adapt (timeouts.h).
  kRelease03,
  // Commands leave kReservedRoom free on the disk. A leader with a full disk transfers leadership
  // only if a majority without the leader has its whole log. A leader appends extra expiry ticks at
  // the start and the end of its term.
  kRelease04,
  // A snapshot is taken sooner if the log has short entries that are costly to replay. A window
  // limits the forwarded reads in flight. A peer's state is checked after the peer connects.
  kRelease05,
  // A poll for changes sees all writes that arrive after it, and reports its progress before it
  // fails. After the disk was full, freed space stays reserved for snapshots. With
  // silent_until_contacted, the node that bootstraps a cluster measures the round trip of its
  // votes.
  kRelease06,
  // A forwarded read counts against the window until the leader has answered. A preferred leader
  // that keeps failing is tried less and less often. An operator's leadership transfer overrides
  // the preferred leader for a long time.
  kRelease07,
  // LinkShare limits forwarded reads. A read with a staleness bound does not fail as stale while
  // the leader is reachable and only its entries are late. A leader keeps its log for a peer that
  // is loading a snapshot. The answer to any probe can show that a piece of a snapshot was lost.
  kRelease08,
  kNewest = kRelease08,
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_BEHAVIOR_H_
