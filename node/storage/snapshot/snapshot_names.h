// The names of snapshot files in a node's directory.
#ifndef TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_NAMES_H_
#define TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_NAMES_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "node/raft/types.h"
#include "node/storage/files/file_system.h"

namespace tidemark::storage {

// The temporary file names of a snapshot being created and of one being received. Startup removes
// these files.
inline constexpr char kTakingFileName[] = "snapshot.taking";
inline constexpr char kReceivingFileName[] = "snapshot.receiving";

// The name of an installed snapshot: "snapshot-<index>-<term>", with sixteen hexadecimal digits
// each.
std::string SnapshotName(raft::LogPosition last_included);
// The inverse of SnapshotName; nullopt if `name` is not the name of an installed snapshot.
std::optional<raft::LogPosition> ParseSnapshotName(std::string_view name);

// The snapshots in a directory. `installed` is sorted by index.
struct SnapshotNames {
  std::vector<raft::LogPosition> installed;
  std::vector<std::string> drafts;
};
absl::StatusOr<SnapshotNames> ListSnapshots(const FileSystem& file_system,
                                            const std::string& directory);

// Removes all installed snapshots except the one at `retained`. The removal is on disk when this
// returns.
absl::Status RemoveSnapshotsExcept(raft::LogPosition retained, FileSystem* file_system,
                                   const std::string& directory);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_NAMES_H_
