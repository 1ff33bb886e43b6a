// Switches for Raft behavior that differs between releases.
#ifndef TIDEMARK_NODE_RAFT_RULES_H_
#define TIDEMARK_NODE_RAFT_RULES_H_

#include "node/raft/options.h"

namespace tidemark::raft {

// A rule is off while a node reruns the recording of a release that lacked the rule. The rules are
// derived from Options, and are not recorded. Each member is const, so the constructor must set it.
struct Rules {
  explicit Rules(const Options& options);

  // A slow network or disk lengthens the election timeouts (timeouts.h).
  const bool adapts_timeouts;
  // A leader pings peers whose acknowledgements are late or may be delayed (pings.cc).
  const bool pings_late_peers;
  // The node that bootstraps a cluster measures how long the votes take, for its timeouts. This
  // needs Options::silent_until_contacted, which is for nodes that are all started at once.
  const bool times_bootstrap_votes;
  // Clients' commands must leave kReservedSpace bytes free on the disk.
  const bool reserves_disk_space;
  // A leader with a full disk transfers its leadership only if the other nodes that have its whole
  // log are a majority.
  const bool full_disk_transfer_needs_majority;
  // If the log can be read back from disk, a leader keeps it for up to ten minutes for a peer that
  // is loading a snapshot.
  const bool keeps_log_for_loading_peer;
  // A leader detects a lost chunk of a snapshot from the answer to any probe, and not only from the
  // answer to the latest probe.
  const bool any_probe_detects_lost_chunk;
  // A learner that is being replaced stays until its replacement has caught up, as a voter does.
  const bool learner_awaits_replacement;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_RULES_H_
