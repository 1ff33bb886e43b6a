// Reads a node's directory of format 2 without changing it. Record frames and snapshot blocks are
// as in node/storage/README.md, but headers and contents differ.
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

struct NodeData {
  std::string path;
  Identity identity;
  Configuration configuration;  // the latest one; no voters if the node has none
  raft::LogPosition last_entry;
  bool is_quarantined = false;
  bool has_torn_tail = false;  // half-written records follow the last entry
  uint64_t segment_bytes = 0;  // size of the largest segment
  uint64_t longest_record_bytes = 0;
  std::string snapshot_path;   // empty if there is none
  std::vector<Entry> entries;  // the log entries after the snapshot
};

// The functions below return DataLoss, with file and offset, or a file system error.

// Reads the identity file in `path`. Returns nullopt if its format is not 2.
absl::StatusOr<std::optional<Identity>> ReadIdentity(storage::FileSystem* files,
                                                     const std::string& path);
// Reads the log, and the header of the snapshot.
absl::StatusOr<NodeData> ReadNode(storage::FileSystem* files, const std::string& path,
                                  Identity identity);
// Returns the keys that the node would have if its whole log were committed.
absl::StatusOr<Keys> ReadKeys(storage::FileSystem* files, const NodeData& node);

}  // namespace tidemark::upgrade::old

#endif  // TIDEMARK_NODE_UPGRADE_OLD_DIRECTORY_H_
