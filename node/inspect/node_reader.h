// Reads and verifies the parts of a node's directory without changing anything.
#ifndef TIDEMARK_NODE_INSPECT_NODE_READER_H_
#define TIDEMARK_NODE_INSPECT_NODE_READER_H_

#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "node/raft/snapshot.h"
#include "node/storage/files/file_system.h"
#include "node/storage/wal/identity.h"
#include "node/storage/wal/read_log.h"

namespace tidemark::inspect {

// The result of examining a directory.
enum class DirectoryStatus {
  kHealthy,
  kDamaged,  // damaged or unreadable
  kInUse,    // a node is running there, so nothing was examined
};

class NodeReader {
 public:
  // Takes a shared lock on the directory for the reader's lifetime. If a node is running there,
  // returns an error for which IsInUseError() is true.
  static absl::StatusOr<NodeReader> Open(storage::FileSystem* file_system,
                                         const std::string& directory);

  // The read functions return the errors that the node would report at startup, and nullopt if the
  // file does not exist.
  absl::StatusOr<std::optional<storage::Identity>> ReadIdentity() const;
  // Return the position of the newest snapshot's last entry (parsed from the file name), and that
  // snapshot's path.
  absl::StatusOr<std::optional<raft::LogPosition>> SnapshotPosition() const;
  absl::StatusOr<std::optional<std::string>> SnapshotPath() const;
  // Reads the log, and checks that it fits `snapshot`, the newest snapshot. If that could not be
  // read, pass nullopt, and its position is taken from its file name.
  absl::StatusOr<storage::RecoveredLog> ReadLog(const storage::Identity& identity,
                                                std::optional<raft::Snapshot> snapshot) const;

 private:
  NodeReader(storage::FileSystem* file_system, std::string directory)
      : file_system_(file_system), directory_(std::move(directory)) {}

  storage::FileSystem* file_system_;
  std::string directory_;
  std::unique_ptr<storage::DirectoryLock> lock_;
};

}  // namespace tidemark::inspect

#endif  // TIDEMARK_NODE_INSPECT_NODE_READER_H_
