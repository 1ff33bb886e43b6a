// A backup is a snapshot file (see node/storage/README.md and docs/backup.md).
#ifndef TIDEMARK_NODE_BACKUP_BACKUP_FILE_H_
#define TIDEMARK_NODE_BACKUP_BACKUP_FILE_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "node/kv/state_machine.h"
#include "node/raft/snapshot.h"
#include "node/storage/files/file_system.h"
#include "protocol/session.h"

namespace tidemark::backup {

struct Backup {
  raft::Snapshot snapshot;
  std::shared_ptr<kv::StateMachine> state;

  protocol::LogIndex last_index() const { return snapshot.last_included.index.value(); }
  // Returns the session token of a client that has seen every write in the backup.
  protocol::Session last_position() const { return state->history().TokenAt(last_index()); }
  // Checks a client's session `token` and `last_write_index` against this backup. Returns kValid if
  // a cluster restored from it would accept them, and otherwise kLostHistory or kOtherCluster.
  protocol::Verdict ValidateToken(const protocol::Session& token,
                                  protocol::LogIndex last_write_index = 0) const;
};

// Reads and verifies the whole file. Errors name the file: DataLoss (truncated or corrupt),
// FailedPrecondition (written by a later release, or not restorable), or a file system error.
absl::StatusOr<Backup> ReadBackup(storage::FileSystem* files, const std::string& path);

// Returns a description such as "the backup of cluster 9f3a1c20 up to index 12, with 3 keys".
std::string Describe(const Backup& backup);

}  // namespace tidemark::backup

#endif  // TIDEMARK_NODE_BACKUP_BACKUP_FILE_H_
