// Reads a node's directory of format 2, and changes nothing in it. Frames of records and blocks of
// snapshots are those of node/storage/README.md; headers and contents differ.
#ifndef TIDEMARK_NODE_UPGRADE_OLD_DIRECTORY_H_
#define TIDEMARK_NODE_UPGRADE_OLD_DIRECTORY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "node/raft/types.h"
#include "node/storage/files/file_system.h"
#include "node/upgrade/old_records.h"
#include "node/upgrade/old_state.h"

namespace tidemark::upgrade::old {

struct Identity {
  Member owner;
  std::vector<NodeId> node_ids;
};

struct Node {
  std::string path;
  Identity identity;
  Configuration configuration;  // the latest one; without voters if the node has none
  raft::LogPosition last;
  bool quarantined = false;
  bool torn = false;            // half-written records follow the last entry
  uint64_t segment_bytes = 0;   // of the largest segment
  uint64_t longest_record = 0;  // in bytes
  std::string snapshot;         // its path; empty if there is none
  std::vector<Entry> entries;   // after the snapshot
};

// Errors of all functions: DataLoss, which names file and offset, and those of the file system.

// Returns nullopt if the directory's identity is of another format.
absl::StatusOr<std::optional<Identity>> ReadIdentity(storage::FileSystem* files,
                                                     const std::string& path);
// Reads the log, and the header of the snapshot.
absl::StatusOr<Node> ReadNode(storage::FileSystem* files, const std::string& path,
                              Identity identity);
// The keys that the node would have if all of its log were committed.
absl::StatusOr<Keys> ReadKeys(storage::FileSystem* files, const Node& node);

}  // namespace tidemark::upgrade::old

#endif  // TIDEMARK_NODE_UPGRADE_OLD_DIRECTORY_H_
