// Raft's configuration options.
#ifndef TIDEMARK_NODE_RAFT_OPTIONS_H_
#define TIDEMARK_NODE_RAFT_OPTIONS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/time.h"
#include "node/raft/types.h"
#include "protocol/limits.h"

namespace tidemark::raft {

struct Options {
  Duration heartbeat = Duration::Millis(50);
  // Each election timeout is drawn from [min, max] (§5.2). After hearing from its leader, a
  // follower refuses to vote until election_timeout_min has passed, except in a leadership
  // transfer. A slow network or disk raises both limits.
  Duration election_timeout_min = Duration::Millis(250);
  Duration election_timeout_max = Duration::Millis(500);
  size_t max_entries_per_message = 512;
  size_t max_bytes_per_message = size_t{256} << 10;
  size_t max_inflight_messages = 32;
  // These options limit a leader's uncommitted entries. The first entry of the leader's term does
  // not count. The default size equals the bytes that may be in flight to one peer. The default
  // count equals the number of client requests that may be pending at one node.
  uint64_t max_uncommitted_bytes = uint64_t{8} << 20;
  uint64_t max_uncommitted_entries = 32'768;
  // When the log is truncated after a snapshot, its last keep_log_bytes are kept. Entries that a
  // responsive peer lacks are also kept, while the log is smaller than max_log_bytes.
  uint64_t keep_log_bytes = uint64_t{4} << 20;
  uint64_t max_log_bytes = uint64_t{32} << 20;
  // The size of the chunks in which a snapshot is sent, and how many chunks may be in flight.
  uint64_t snapshot_chunk_bytes = uint64_t{256} << 10;
  uint64_t max_inflight_chunks = 4;
  // The limits for a cluster that this node bootstraps. An existing cluster keeps its own limits.
  Limits limits;
  // While its log is empty, the node sends nothing but RequestBootstrap to nodes that it has not
  // heard from. This is for environments that treat a message to a node that is not running yet as
  // an error (docs/internals/consensus.md, bootstrap).
  bool silent_until_contacted = false;
  // Whether this node may take part in the bootstrap of a cluster. Otherwise, without a log, it can
  // only join an existing one.
  bool may_bootstrap = true;
  // The addresses at which peers and clients reach this node. Empty if nodes have no addresses.
  std::string peer_address;
  std::string client_address;
  // The learners of a cluster that this node bootstraps, sorted. All nodes need the same list.
  std::vector<NodeId> learners;
  // A joining node may become a voter once it has kept up with the leader for this many heartbeats.
  uint32_t heartbeats_to_catch_up = 10;
  // Whether a member that lost its disk may rejoin the cluster under its old name. A leader
  // readmits the same name at most once per `readmit_interval`.
  bool readmit = true;
  Duration readmit_interval = Duration::Millis(10'000);
  // The highest feature level (version of the cluster's features) that this node supports. It is
  // lower for a node that runs on stdin and stdout.
  FeatureLevel newest_level = kNewestLevel;
  // Whether entries dropped from memory (see LogRetention) can be read back from disk with a
  // LogRead.
  bool log_on_disk = false;
  // Turns on two optimizations for reads. First, a follower sends its FollowerState with its
  // requests, so that the leader can often confirm a read without a round of heartbeats. Second,
  // such rounds may overlap. They are optional because they change the timing that users' test
  // transcripts observe.
  bool fast_reads = false;
  // The voters that should lead, the best one first. Empty if any voter will do.
  std::vector<NodeId> preferred_leaders;
  // If true, a reply to any probe can end the leader's search for a peer's match index. If false,
  // only a reply to the latest probe can. False for nodes on stdin, because users' tests depend on
  // their timing.
  bool accept_any_probe_reply = false;
  // No further entries are sent to a peer while more than this many bytes are unacknowledged.
  // Otherwise long entries overflow that peer's send queue, and are dropped.
  std::optional<uint64_t> max_inflight_bytes;
};

// With infrequent snapshots, the log can grow too large for memory. These fields control which
// entries stay in memory (docs/internals/consensus.md, "a log that has left memory"). If all fields
// are zero, an entry is dropped only after a snapshot covers it.
struct LogRetention {
  // Entries up to `applied_index` may leave memory before a snapshot covers them; they stay on
  // disk. The newest `resident_bytes` of the log stay in memory. Zero `resident_bytes` turns this
  // early eviction off.
  Index applied_index;
  uint64_t resident_bytes = 0;
  // The leader keeps up to this many bytes of entries for a peer that lacks them, even if the peer
  // is unresponsive.
  uint64_t absent_peer_bytes = 0;
  // Entries up to this index are no longer kept for unresponsive peers, despite `absent_peer_bytes`
  // and Options::keep_log_bytes.
  Index outdated_index;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_OPTIONS_H_
