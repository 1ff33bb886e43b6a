// The file that says which node and which cluster a directory belongs to.
#ifndef TIDEMARK_NODE_STORAGE_WAL_IDENTITY_H_
#define TIDEMARK_NODE_STORAGE_WAL_IDENTITY_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "node/raft/types.h"
#include "node/storage/files/file_system.h"

namespace tidemark::storage {

inline constexpr size_t kMaxNodeIdBytes = 4096;

struct Identity {
  Member owner;
  std::vector<NodeId> node_ids;  // sorted: the cluster's nodes at this node's first start
  // The id of the log's cluster, or zero if not known yet. Just after --force-new-cluster, it may
  // still be the old cluster's id.
  ClusterId cluster;
  bool operator==(const Identity&) const = default;
};

// A directory name for a node: unique for each node id, and safe in a path. Bytes other than
// [A-Za-z0-9_-] become %XX. The end of a long name is replaced by a hash.
std::string DirectoryName(const NodeId& node_id);

// The temporary name of the identity file while it is being written.
inline constexpr std::string_view kIdentityDraftName = "identity.new";

std::string IdentityPath(const std::string& node_dir);

std::string EncodeIdentity(const Identity& identity);

// Reads the directory's identity file; nullopt if there is none. Errors: FailedPrecondition
// (another format), DataLoss, and those of the file system. They name the file.
absl::StatusOr<std::optional<Identity>> ReadIdentity(FileSystem* file_system,
                                                     const std::string& node_dir);

// Writes the identity file atomically: after a crash the old or the new file is there. It is on
// disk when this returns.
absl::Status WriteIdentity(FileSystem* file_system, const std::string& node_dir,
                           const Identity& identity);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_IDENTITY_H_
