// Raft's inputs at startup: the state restored from disk, and the node's identity.
#ifndef TIDEMARK_NODE_RAFT_START_H_
#define TIDEMARK_NODE_RAFT_START_H_

#include <optional>
#include <vector>

#include "node/raft/snapshot.h"
#include "node/raft/term_hashes.h"
#include "node/raft/types.h"

namespace tidemark::raft {

// What the disk contained when the node started.
struct RestoredState {
  HardState hard_state;
  // The state machine has applied the log up to this snapshot or up to `base`, whichever is later.
  std::optional<Snapshot> snapshot;
  LogPosition base;  // the committed position after which `log` begins
  // The entries after `base`. If there is a snapshot, the log reaches at least the snapshot's last
  // included index.
  std::vector<EntryRef> log;
  Index commit_index;   // at least this much is committed; not beyond the log
  Index removal_index;  // see Raft::removal_index(); zero if this node was not removed
  // Hashes of the log's history, taken from the state machine. They also cover the entries that a
  // snapshot has replaced.
  TermHashes hashes;
  // The configuration at `base`, if `base` is past the snapshot.
  std::optional<Configuration> configuration;
};

struct Identity {
  Member self;
  std::vector<NodeId> node_ids;  // the nodes named at startup (init), sorted, including self.id
  BootId boot_id;                // random, and unique among all starts of all nodes
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_START_H_
