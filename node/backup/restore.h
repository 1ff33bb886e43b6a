// From a backup to a new cluster, in a node's directory. Restore only puts the backup there. When
// all nodes have agreed to a bootstrap, the founder makes the cluster's first snapshot of it.
#ifndef TIDEMARK_NODE_BACKUP_RESTORE_H_
#define TIDEMARK_NODE_BACKUP_RESTORE_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "node/kv/snapshot/state_part.h"
#include "node/raft/types.h"
#include "node/storage/files/file_system.h"
#include "node/storage/snapshot/snapshot_store.h"

namespace tidemark::backup {

// A backup that waits in a node's directory for the bootstrap.
struct Restored {
  uint64_t checksum = 0;  // of its file
  kv::Parent parent;
  std::string description;
};

// What Restore does if another backup waits in the node's directory.
enum class IfWaiting { kRefuse, kReplaceOlder };

// Verifies the backup at `path`, and only then copies it into the directory of `node` in `dir`,
// which must never have held a log entry, a snapshot or another backup. Errors: those of
// ReadBackup, AlreadyExists, and those of the file system.
absl::StatusOr<Restored> Restore(storage::FileSystem* files, const std::string& path,
                                 const std::string& dir, const NodeId& node,
                                 IfWaiting if_waiting = IfWaiting::kRefuse);

// Whether `dir` shows that the cluster of `node` exists already. If so, `serve` bootstraps no empty
// cluster there.
absl::StatusOr<bool> HasClusterData(storage::FileSystem* files, const std::string& dir,
                                    const NodeId& node);

// Lets a node start whose restore was interrupted, and is not wanted any more.
absl::Status RemoveUnfinishedRestore(storage::FileSystem* files, const std::string& dir,
                                     const NodeId& node);

// FailedPrecondition if a restore into `node_dir` was interrupted.
absl::Status CheckNoUnfinishedRestore(const storage::FileSystem& files,
                                      const std::string& node_dir);
// Returns the backup in `node_dir` after verifying it, or nullopt if there is none.
absl::StatusOr<std::optional<Restored>> FindRestored(storage::FileSystem* files,
                                                     const std::string& node_dir);
// Removes it, if there is one: the node has a cluster's data.
absl::Status RemoveRestored(storage::FileSystem* files, const std::string& node_dir);

// Installs the first snapshot of a cluster: the backup in `node_dir`, continued by `first`, which
// is the entry that a bootstrap would otherwise begin the log with.
absl::Status InstallFirstSnapshot(storage::FileSystem* files, const std::string& node_dir,
                                  const raft::Entry& first, storage::SnapshotStore* snapshots);

}  // namespace tidemark::backup

#endif  // TIDEMARK_NODE_BACKUP_RESTORE_H_
