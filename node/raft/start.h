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
  std::optional<Snapshot> snapshot;  // the state machine is at this snapshot or at a later `base`
  LogPosition base;                  // committed
  std::vector<EntryRef> log;         // after `base`, and at least up to snapshot->last_included
  Index committed;                   // at least this much is committed; not beyond the log
  Index removed_at;                  // see Raft::removed_at(); zero if this node was not removed
  TermHashes hashes;                 // the state machine's term hashes
  std::optional<Configuration> configuration;  // at the base, if that is beyond the snapshot
};

struct Identity {
  Member self;
  std::vector<NodeId> node_ids;  // the nodes named at startup (init), sorted, including self.id
  BootId boot_id;                // random, and unique among all starts of all nodes
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_START_H_
