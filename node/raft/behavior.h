// Lets a node behave like an older release, so that recordings of that release can still be rerun.
#ifndef TIDEMARK_NODE_RAFT_BEHAVIOR_H_
#define TIDEMARK_NODE_RAFT_BEHAVIOR_H_

#include <cstdint>

namespace tidemark::raft {

// Selects the release whose behavior a node reproduces. A recorded run must be replayed with the
// behavior of the release that recorded it. So any change to what a node outputs for a given input
// needs a new value here. Each value includes the changes of the earlier values.
enum class Behavior : uint8_t {
  kRelease02 = 2,
  // A leader pings peers that are late, and the election timeouts adapt (timeouts.h).
  kRelease03,
  // Client commands leave kReservedRoom bytes free on the disk. A leader with a full disk transfers
  // leadership only if enough other nodes to form a majority have its whole log. A leader appends
  // extra Tick entries, which expire keys, at the start and the end of its term.
  kRelease04,
  // A node takes a snapshot sooner if its log has short entries that are costly to replay. A
  // follower limits how many reads it has in flight to the leader. When a peer connects, the peer's
  // state hash is checked.
  kRelease05,
  // A long poll for changes sees all writes that arrive after the poll. Instead of failing, a poll
  // may tell the client up to which index nothing has changed. After the disk has been full, freed
  // space stays reserved for snapshots. With Options::silent_until_contacted, the node that
  // bootstraps a cluster measures how long the votes take to arrive.
  kRelease06,
  // A read forwarded to the leader counts as in flight until the leader has answered. Leadership is
  // offered less and less often to a preferred leader that keeps failing. After an operator
  // transfers leadership, the preferred leader is ignored for a long time.
  kRelease07,
  // LinkShare limits the bandwidth of the reads that a follower forwards to the leader. A read with
  // a staleness bound does not fail as stale if the leader is reachable and the log entries are
  // merely late. A leader keeps its log for a peer that is loading a snapshot. A leader detects a
  // lost piece of a snapshot from the answer to any probe message, not just the latest probe.
  kRelease08,
  // With `serve`, the memory of a value depends only on its contents, so other appends copy their
  // lists. A leader whose log is on disk keeps a bounded part of it in memory for an absent peer.
  // A timeout says what the request was waiting for. `serve` sets Options::any_probe_counts.
  kRelease09,
  // With `serve`, writes that wait do not shut out other requests.
  kRelease10,
  kNewest = kRelease10,
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_BEHAVIOR_H_
