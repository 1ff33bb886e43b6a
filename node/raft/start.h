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
struct Restored {
  HardState hard_state;
  std::optional<Snapshot> snapshot;  // the state machine has this state, or that at a later base
  LogPosition base;                  // committed
  std::vector<EntryRef> log;         // after the base, and at least up to snapshot->last_included
  Index committed;                   // at least this much is committed; not beyond the log
  Index removed_at;                  // as removed_at(); zero: this node was not removed
  TermHashes hashes;                 // of the state machine
  std::optional<Configuration> configuration;  // at the base, if that is beyond the snapshot
};

struct Identity {
  Member self;
  std::vector<NodeId>
      node_ids;    // sorted, with self.id: the nodes that this start was told of (init)
  BootId boot_id;  // drawn for this start; no other start of any node has the same
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_START_H_
