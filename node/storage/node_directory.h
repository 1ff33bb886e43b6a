// Checks whether the files in a node's directory belong together.
#ifndef TIDEMARK_NODE_STORAGE_NODE_DIRECTORY_H_
#define TIDEMARK_NODE_STORAGE_NODE_DIRECTORY_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "node/storage/files/file_system.h"
#include "node/storage/snapshot/open_snapshots.h"
#include "node/storage/wal/identity.h"
#include "node/storage/wal/read_log.h"

namespace tidemark::storage {

// A backup that waits for the bootstrap of a new cluster (node/backup), and one that is being
// copied.
inline constexpr std::string_view kRestoredName = "restored";
inline constexpr std::string_view kRestoringName = "restored.new";

// To be called if the directory has no identity. That is normal if an earlier start was
// interrupted: the identity is written last, and no record is written before. Changes nothing.
// Errors: DataLoss (there are files that only a node with an identity can have written; names
// them), FailedPrecondition (another format).
absl::Status CheckLeftovers(FileSystem* file_system, const std::string& node_dir);

// Checks the files whose contents do not matter: those that a start fills or removes. An error if
// it could not, for example because somebody has put a directory there.
absl::Status CheckPrepared(FileSystem* file_system, const std::string& node_dir);

// Checks that files can be created in the directory, and removed. Otherwise the node would stop as
// soon as it takes a snapshot. This changes the directory, so its next sync also writes the names
// that a failed sync has left in the system's memory.
absl::Status CheckWritable(FileSystem* file_system, const std::string& node_dir);

// Checks that identity, snapshot and log belong together. The start, `node check` and `node dump`
// all call this, so that they agree. `newest` is empty if there is no snapshot, or if it could not
// be read. DataLoss if something was put there from elsewhere, or is lost.
absl::Status CheckTogether(const std::string& node_dir, const Identity& identity,
                           const LoadedSnapshot& newest, const FoundLog& found);

// The names of files in the directory that no node creates, sorted.
absl::StatusOr<std::vector<std::string>> StrayNames(const FileSystem& file_system,
                                                    const std::string& node_dir);

// Returns the nodes that have the data of a cluster in `data_dir`, which may be missing. Passes
// over what is no node's directory, such as lost+found or a renamed copy.
absl::StatusOr<std::vector<NodeId>> NodesWithData(FileSystem* file_system,
                                                  const std::string& data_dir);

// A node keeps its data in DATA_DIR/ID. This function detects a --data-dir that wrongly includes
// the node's id, or wrongly omits a directory named like the id. It looks for data where such a
// mistake would leave it, and changes nothing. Returns:
// - an empty string if there is no such data;
// - a warning if there is such data, but the node also has data in `data_dir`;
// - otherwise a FailedPrecondition error that names the right --data-dir.
absl::StatusOr<std::string> CheckDataDirLevel(FileSystem* file_system, const std::string& data_dir,
                                              const NodeId& node);

// Call this before bootstrapping a cluster. If `node` has no data in `data_dir`, searches the
// directories above and below for the data of a stopped node with the same id. If there is such
// data, returns a FailedPrecondition that names the right --data-dir. Changes nothing.
absl::Status CheckNoDataNearby(FileSystem* file_system, const std::string& data_dir,
                               const NodeId& node);

// Whether a process uses the directory of `node` in `data_dir`.
bool IsRunning(FileSystem* file_system, const std::string& data_dir, const NodeId& node);

// Whether the entry is in the history of `snapshot`, as far as that says. REQUIRES: there is a
// snapshot.
bool Contains(const LoadedSnapshot& snapshot, const RecordReplay::Stamped& entry);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_NODE_DIRECTORY_H_
