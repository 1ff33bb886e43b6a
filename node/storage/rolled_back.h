// Handles a data directory that its node must no longer use, usually because it was rolled back
// (replaced by an older copy of itself).
#ifndef TIDEMARK_NODE_STORAGE_ROLLED_BACK_H_
#define TIDEMARK_NODE_STORAGE_ROLLED_BACK_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "node/raft/types.h"
#include "node/server/records.h"
#include "node/storage/files/file_system.h"

namespace tidemark::storage {

struct RolledBackDirectory {
  std::string data_dir;  // the value of --data-dir; empty: the node keeps nothing on disk
  NodeId node_id;
  server::RollbackRecord rollback;
};

// Returns the message that tells the operator why the node does not start, and how to recover.
std::string RollbackAdvice(const RolledBackDirectory& directory);

// Why a node's directory is renamed. This selects the suffix, as in n1.rolled-back or n1.former.
enum class MoveAsideReason { kRolledBack, kFormer };

// Renames the directory of `node_id` in `data_dir` to an unused name, so that the node's next start
// finds no data. Syncs the rename, and returns the new path. After an error, the rename either did
// not happen or may not be durable.
absl::StatusOr<std::string> MoveAside(FileSystem* file_system, const std::string& data_dir,
                                      const NodeId& node_id, MoveAsideReason reason);
// Renames a directory that was replaced by an older copy of itself, and returns a notice for the
// operator.
absl::StatusOr<std::string> MoveAside(FileSystem* file_system,
                                      const RolledBackDirectory& directory);

// Whether `name` has the form that MoveAside gives to a directory of `node_id`.
bool IsMovedAside(std::string_view name, const NodeId& node_id);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_ROLLED_BACK_H_
