// The first snapshot of a cluster that continues the data of another one, its parent, after a
// restore or a force. The snapshot lets the new cluster skip the indexes that its parent may have
// used for writes that are lost (docs/internals/recovery.md).
#ifndef TIDEMARK_NODE_BACKUP_FIRST_SNAPSHOT_H_
#define TIDEMARK_NODE_BACKUP_FIRST_SNAPSHOT_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "node/kv/state_machine.h"
#include "node/raft/types.h"
#include "node/storage/files/file_system.h"
#include "node/storage/node_storage.h"
#include "node/storage/snapshot/snapshot_store.h"

namespace tidemark::backup {

// The highest restorable index. The new cluster's indexes must stay exact as JSON numbers, because
// clients send them back.
inline constexpr protocol::LogIndex kMaxRestorableIndex = protocol::LogIndex{1} << 52;

struct NewClusterParams {
  raft::LogPosition parent_last_position;  // where the parent's data ends
  Term term;  // of the new cluster's first entry; above that of `parent_last_position`
  raft::ConfigurationEntry first_entry;
  uint64_t now_us = 0;  // since 1970; zero if unknown
  // How much time has passed for the keys that expire.
  uint64_t elapsed_ms = 0;
};

// Turns the parent's `state` into that of the new cluster, and installs it in `snapshots`.
absl::Status InstallFirstSnapshot(NewClusterParams params, kv::StateMachine* state,
                                  storage::SnapshotStore* snapshots);

// Returns whether the log ends with the entry of a force at this node, so that FinishForce is due.
bool HasUnfinishedForce(const server::RecoveredState& recovered);
// Returns ResourceExhausted if FinishForce may not find enough room in `node_dir`.
absl::Status CheckSpaceToFinishForce(const storage::FileSystem& files, const std::string& node_dir,
                                     const server::RecoveredState& recovered);
// Applies the old cluster's entries, and installs the forced cluster's first snapshot. Afterwards
// `storage` must be closed and opened again. REQUIRES: HasUnfinishedForce.
absl::Status FinishForce(uint64_t now_us, storage::NodeStorage* storage);

}  // namespace tidemark::backup

#endif  // TIDEMARK_NODE_BACKUP_FIRST_SNAPSHOT_H_
