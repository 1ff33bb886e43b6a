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
enum class Verdict {
  kWell,
  kDamaged,  // or it cannot be read
  kInUse,    // a node is running there, so nothing was examined
};

class NodeReader {
 public:
  // Returns an error that IsInUse recognizes if a node is running there. The reader holds a shared
  // lock as long as it exists.
  static absl::StatusOr<NodeReader> Open(storage::FileSystem* file_system,
                                         const std::string& directory);

  // The errors of all these functions are those that a start of the node would report. nullopt:
  // there is no such file.
  absl::StatusOr<std::optional<storage::Identity>> Identity() const;
  // The newest snapshot's last entry, according to its name, and its path.
  absl::StatusOr<std::optional<raft::LogPosition>> SnapshotPosition() const;
  absl::StatusOr<std::optional<std::string>> SnapshotPath() const;
  // Reads the log together with the newest snapshot. `snapshot` is that snapshot if it has been
  // read. nullopt if it has not, for example because it is damaged: its position is then taken from
  // the file's name.
  absl::StatusOr<storage::FoundLog> Log(const storage::Identity& identity,
                                        std::optional<raft::Snapshot> snapshot) const;

 private:
  NodeReader(storage::FileSystem* file_system, std::string directory)
      : file_system_(file_system), directory_(std::move(directory)) {}

  storage::FileSystem* file_system_;
  std::string directory_;
  std::unique_ptr<storage::Lock> lock_;
};

}  // namespace tidemark::inspect

#endif  // TIDEMARK_NODE_INSPECT_NODE_READER_H_
