// A backup is the file of a snapshot (node/storage/README.md). docs/backup.md has the rules.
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

  protocol::LogIndex last() const { return snapshot.last_included.index.value(); }
  // The token of a session that has seen all of it.
  protocol::Session covers() const { return state->history().At(last()); }
  // What a cluster that is restored from it will say about a read with `token` and
  // `last_write_index`: kHolds, kLostHistory or kOtherCluster.
  protocol::Verdict Judge(const protocol::Session& token,
                          protocol::LogIndex last_write_index = 0) const;
};

// Reads and verifies all of the file. Errors: DataLoss (it is cut short or changed),
// FailedPrecondition (a later release wrote it, or no cluster can go on from it), and those of the
// file system. They name the file.
absl::StatusOr<Backup> ReadBackup(storage::FileSystem* files, const std::string& path);

// Returns "the backup of cluster 9f3a1c20 up to index 12, with 3 keys".
std::string Describe(const Backup& backup);

}  // namespace tidemark::backup

#endif  // TIDEMARK_NODE_BACKUP_BACKUP_FILE_H_
