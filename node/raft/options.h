// Raft's configuration options.
#ifndef TIDEMARK_NODE_RAFT_OPTIONS_H_
#define TIDEMARK_NODE_RAFT_OPTIONS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "common/base/time.h"
#include "node/raft/behavior.h"
#include "node/raft/types.h"
#include "protocol/limits.h"

namespace tidemark::raft {

struct Options {
  Duration heartbeat = Duration::Millis(50);
  // Each election timeout is drawn from [min, max] (§5.2). A follower refuses to vote for min
  // after it has heard from its leader.
  Duration election_timeout_min = Duration::Millis(250);
  Duration election_timeout_max = Duration::Millis(500);
  size_t max_entries_per_message = 512;
  size_t max_bytes_per_message = size_t{256} << 10;
  size_t max_inflight_messages = 32;
  // How much a leader may have appended and not committed, apart from its term's first entry: as
  // many bytes as may be on their way to a peer, and as many entries as clients may have open
  // requests at a node.
  uint64_t max_uncommitted_bytes = uint64_t{8} << 20;
  uint64_t max_uncommitted_entries = 32'768;
  // After a snapshot the log is truncated, but its last keep_log_bytes stay. Entries that a
  // responding peer still lacks stay too, as long as the log is smaller than max_log_bytes.
  uint64_t keep_log_bytes = uint64_t{4} << 20;
  uint64_t max_log_bytes = uint64_t{32} << 20;
  // The size of the pieces in which a snapshot is sent, and how many may be on their way.
  uint64_t snapshot_piece_bytes = uint64_t{256} << 10;
  uint64_t snapshot_window = 4;
  // The limits of a cluster that this node bootstraps. An existing cluster has its own.
  Limits limits;
  // As long as its log is empty, the node sends nothing to a node that it has not heard from,
  // except for a founder's requests. For environments that take offence at messages to nodes that
  // are not running yet (docs/internals/consensus.md, bootstrap).
  bool silent_until_contacted = false;
  // Whether this node may take part in the bootstrap of a cluster. Otherwise, without a log, it can
  // only join an existing one.
  bool may_bootstrap = true;
  // Where the other nodes and the clients reach this one. Empty if nodes have no addresses.
  std::string peer_address;
  std::string client_address;
  // The learners of a cluster that this node bootstraps, sorted. All nodes need the same ones.
  std::vector<NodeId> learners;
  // A node that joins may vote once it has kept up with the leader for so many heartbeats.
  uint32_t heartbeats_to_catch_up = 10;
  // Whether a member that comes back without its data takes the place of its former incarnation,
  // and how long the same name must wait until that can happen again.
  bool readmit = true;
  Duration readmit_interval = Duration::Millis(10'000);
  // The highest level that this node knows. Only tests choose another one than their program has.
  Level newest_level = kNewestLevel;
  Behavior behavior = Behavior::kNewest;
  // Whether the entries that have left memory (Retention) are on a disk, which answers a LogRead.
  bool log_on_disk = false;
  // Whether questions carry a FollowerState, and rounds for reads overlap. Both change the timing,
  // which shows in users' transcripts.
  bool fast_reads = false;
  // The voters that should lead, the best one first. Empty if any voter will do.
  std::vector<NodeId> preferred_leaders;
};

// For an owner whose snapshots are so far apart that the log between two does not stay in memory
// (docs/internals/consensus.md, a log that has left memory). With zeros, only what a snapshot
// replaces goes.
struct Retention {
  // Entries up to here may leave memory although no snapshot has them, except the log's last
  // `resident_bytes`. The disk still needs them.
  Index applied;
  uint64_t resident_bytes = 0;
  // So many bytes stay for a peer that lacks them, even if it does not answer.
  uint64_t absent_bytes = 0;
  // Entries up to here stay only for peers that answer.
  Index outdated;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_OPTIONS_H_
