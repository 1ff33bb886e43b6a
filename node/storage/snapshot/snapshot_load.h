// Reads a snapshot's file and builds the state machine that it contains.
#ifndef TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_LOAD_H_
#define TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_LOAD_H_

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "node/kv/snapshot/state_part.h"
#include "node/storage/files/file_system.h"
#include "node/storage/snapshot/open_snapshots.h"

namespace tidemark::storage {

// Errors: DataLoss (the file is damaged, or its contents are no valid state; names file and
// offset), FailedPrecondition (another format), and those of the file system.
absl::StatusOr<LoadedSnapshot> LoadSnapshot(FileSystem* file_system, const std::string& path,
                                            Sorting sorting = Sorting::kNow);

// Reads the head of the state, which the file begins with, and no more than that.
absl::StatusOr<kv::StateHead> ReadStateHead(FileSystem* file_system, const std::string& path);

// Calls `take` with each part of the state, in order, without building the state. An error from
// `take` ends this and is returned. A part is valid during its call only.
absl::StatusOr<raft::Snapshot> ReadSnapshotParts(
    FileSystem* file_system, const std::string& path,
    absl::FunctionRef<absl::Status(const kv::StatePart&)> take);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_LOAD_H_
