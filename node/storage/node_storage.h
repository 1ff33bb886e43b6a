// Everything that a node keeps on disk: one directory, which is opened, checked and locked.
#ifndef TIDEMARK_NODE_STORAGE_NODE_STORAGE_H_
#define TIDEMARK_NODE_STORAGE_NODE_STORAGE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "node/raft/types.h"
#include "node/server/records.h"
#include "node/storage/files/file_system.h"
#include "node/storage/snapshot/snapshot_store.h"
#include "node/storage/snapshot/wall_clock.h"
#include "node/storage/wal/log_store.h"

namespace tidemark::storage {

struct StorageOptions {
  // The size of each log segment file: at least 16 KiB, and rounded up to a multiple of 4 KiB.
  // Every record must fit into one segment, after the segment's header and repeated records.
  uint64_t segment_bytes = uint64_t{4} << 20;
  // About how many bytes of the log's tail stay in memory at startup. Earlier committed entries are
  // applied while the log is read (server::AppliedDuringRecovery). Zero keeps the whole log.
  uint64_t resident_log_bytes = 0;
  // The memory limit for the watchers' history of changes while entries are applied at startup.
  uint64_t change_history_bytes = uint64_t{16} << 20;
  WallClock wall_clock = NoWallClock;
};

struct DirectoryOwner {
  NodeId node_id;
  std::vector<NodeId> node_ids;  // the cluster's nodes as given at this start, sorted
  // Whether `node_ids` may differ from those of the first start. If so, a difference does not mean
  // that the directory belongs to another cluster.
  bool node_ids_may_differ = false;
};

struct NodeStorage {
  Incarnation incarnation;
  bool is_new = false;  // whether the storage was just created, and so is empty
  server::RecoveredState recovered;
  std::vector<std::string> notices;     // for the operator, one line each ("cut 17 bytes …")
  std::unique_ptr<DirectoryLock> lock;  // held while the stores are in use
  std::unique_ptr<FileSystem> memory_file_system;  // the files of a node that keeps nothing on disk
  std::unique_ptr<LogStore> log;
  std::unique_ptr<SnapshotStore> snapshots;
};

// Opens the directory `DIR/<node id>`. If there is no data yet, creates it with `fresh_incarnation`
// as the id of the node's data.
//
// Removes a torn tail (records that a crash left half written), with a notice. Errors, whose
// messages say what to do:
// - DataLoss: damage; the message names the file and offset.
// - FailedPrecondition: for example, the directory is locked by another process, belongs to another
//   node, has another format, or was created with other `owner.node_ids` and `node_ids_may_differ`
//   is false.
// - InvalidArgument: the node id is empty or too long.
// - Any error of the file system.
absl::StatusOr<NodeStorage> OpenNodeStorage(FileSystem* file_system, const std::string& data_dir,
                                            const DirectoryOwner& owner,
                                            Incarnation fresh_incarnation,
                                            const StorageOptions& options = {});

// Whether OpenNodeStorage failed because the directory was created with a different list of nodes.
// That does not indicate damage.
bool IsOtherClusterError(const absl::Status& status);

// Returns storage that lives only in memory, so each start needs a new `incarnation` (id of the
// node's data). The log stores nothing, so it is never full. Snapshots are files in memory.
NodeStorage NewMemoryStorage(Incarnation incarnation, WallClock wall_clock = NoWallClock);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_NODE_STORAGE_H_
