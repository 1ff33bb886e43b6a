// A new cluster that begins with given keys, and the directories of its nodes.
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
  // All of `names`, which are sorted, are voters. `keys` are within `limits`. The cluster's indexes
  // go on after `last`, so that a `last_write_index` that a client has kept is not from the
  // future.
  NewCluster(const std::vector<NodeId>& names, const Limits& limits, Keys keys, Index last,
             Random* random);

  const raft::Configuration& configuration() const { return snapshot_.configuration; }

  // Fills the empty directory `path` for a member: a snapshot, and an empty log after it. The
  // identity comes last. Everything is on disk when this returns.
  absl::Status WriteDirectory(storage::FileSystem* files, const std::string& path,
                              const Member& member);

 private:
  absl::Status WriteSnapshot(storage::FileSystem* files, const std::string& path);

  std::vector<NodeId> names_;
  kv::StateMachine machine_;
  raft::Snapshot snapshot_;
};

}  // namespace tidemark::upgrade

#endif  // TIDEMARK_NODE_UPGRADE_NEW_CLUSTER_H_
