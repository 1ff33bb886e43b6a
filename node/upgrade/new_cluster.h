// Builds a new cluster that starts with the given keys, and writes its nodes' directories.
#ifndef TIDEMARK_NODE_UPGRADE_NEW_CLUSTER_H_
#define TIDEMARK_NODE_UPGRADE_NEW_CLUSTER_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/base/random.h"
#include "node/kv/state_machine.h"
#include "node/raft/snapshot.h"
#include "node/raft/types.h"
#include "node/storage/files/file_system.h"
#include "node/upgrade/old_state.h"
#include "protocol/limits.h"

namespace tidemark::upgrade {

class NewCluster {
 public:
  // All `node_ids` (sorted) become voters. `keys` must be within `limits`. Log indexes continue
  // after `old_last_index`, so that a client's old `last_write_index` is not ahead of the new log.
  NewCluster(const std::vector<NodeId>& node_ids, const Limits& limits, Keys keys,
             Index old_last_index, Random* random);

  const raft::Configuration& configuration() const { return snapshot_.configuration; }

  // Writes a member's data into the empty directory `path`: a snapshot, an empty log, and last the
  // identity file. Everything is synced on return.
  absl::Status WriteDirectory(storage::FileSystem* files, const std::string& path,
                              const Member& member);

 private:
  absl::Status WriteSnapshot(storage::FileSystem* files, const std::string& path);

  std::vector<NodeId> node_ids_;
  kv::StateMachine machine_;
  raft::Snapshot snapshot_;
};

}  // namespace tidemark::upgrade

#endif  // TIDEMARK_NODE_UPGRADE_NEW_CLUSTER_H_
