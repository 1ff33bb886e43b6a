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
#include "node/storage/wal/log_store.h"

namespace tidemark::storage {

struct Options {
  // The size of each segment of the log. It is rounded up to 4 KiB, and is at least 16 KiB. A
  // record and what precedes it in a segment must fit into one segment.
  uint64_t segment_bytes = uint64_t{4} << 20;
  // Of a longer log, a start applies the committed entries itself, except about this many bytes at
  // the end (server::AppliedEarly). Zero: it leaves the whole log to the node.
  uint64_t resident_log_bytes = 0;
  // The memory for the latest changes of the entries that it applies.
  uint64_t change_history_bytes = uint64_t{16} << 20;
};

struct Owner {
  NodeId node_id;
  std::vector<NodeId> node_ids;  // sorted: the nodes that this start was told of
  // Whether earlier starts may have been told of others. Then the node does not rely on the names
  // to find out that a directory is another cluster's.
  bool may_differ = false;
};

struct NodeStorage {
  Incarnation incarnation;
  bool fresh = false;  // this is the node's first start: there was no data
  server::Recovered recovered;
  std::vector<std::string> notices;    // for the operator, one line each ("cut 17 bytes …")
  std::unique_ptr<Lock> lock;          // held as long as the stores are in use
  std::unique_ptr<FileSystem> memory;  // the files of a node that keeps nothing on disk
  std::unique_ptr<LogStore> log;
  std::unique_ptr<SnapshotStore> snapshots;
};

// Opens the directory `DIR/<node id>`. Creates it, with `fresh_incarnation` as the node's
// incarnation, if there is no data yet.
//
// A torn tail, which is what a crash leaves of records that were never synced, is removed, with a
// notice. Errors: DataLoss (damage; names file and offset), FailedPrecondition (the directory is
// locked by another process, belongs to another node or to the cluster of other nodes than
// `owner.node_ids` although these may not differ, or has another format), InvalidArgument (the node
// id is empty or too long), and those of the file system. Each message says what to do.
absl::StatusOr<NodeStorage> OpenNodeStorage(FileSystem* file_system, const std::string& dir,
                                            const Owner& owner, Incarnation fresh_incarnation,
                                            const Options& options = {});

// Whether OpenNodeStorage failed because the directory belongs to a cluster of other nodes than
// owner.node_ids. The directory itself is intact then.
bool IsOtherCluster(const absl::Status& status);

// Storage in memory only, which ends with the process: each start is a new incarnation. The log
// always has room, because it stores nothing. Snapshots are files in memory.
NodeStorage NewMemoryStorage(Incarnation incarnation);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_NODE_STORAGE_H_
