// Manages the backup directory of `backup DIR --keep N`.
#ifndef TIDEMARK_CLIENT_CLI_BACKUP_ROTATION_H_
#define TIDEMARK_CLIENT_CLI_BACKUP_ROTATION_H_

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client_cli/backup/check.h"
#include "protocol/session.h"

namespace tidemark::cli {

// One run of `backup --keep`. Call the functions in the order of their declaration.
class BackupRotation {
 public:
  // `node` is the node binary (--node), which verifies the backups.
  BackupRotation(const std::string& directory, uint64_t keep, std::string node);
  ~BackupRotation();
  BackupRotation(const BackupRotation&) = delete;
  BackupRotation& operator=(const BackupRotation&) = delete;

  // Creates the directory if it is missing.
  absl::Status Open();
  // Locks the directory and removes temporary files left by killed runs. Returns false if another
  // run holds the lock.
  bool TryLock();
  // The temporary path for the new backup. A restore never picks a file with this name.
  const std::string& draft() const { return draft_; }
  // Frees space on a full volume. Finds the newest backup whose history the cluster still contains.
  // Then removes the oldest backups that it supersedes, until `keep` verified ones remain.
  absl::Status PruneEarly(const std::function<bool(const protocol::Session&)>& cluster_contains);
  // Verifies the new backup, renames it to its final name, syncs the directory, and returns the
  // path.
  absl::StatusOr<std::string> Publish(const protocol::Session& covers);
  // Removes the oldest superseded backups, so that `keep` remain including the new one.
  absl::Status Prune() { return RemoveOldest(keep_ - 1); }

  uint64_t pruned() const { return pruned_; }
  const OtherBackups& others() const { return others_; }
  // Returns metrics in Prometheus' text format. `bytes` is the size of the new backup.
  std::string Metrics(uint64_t bytes) const;

 private:
  absl::Status RemoveOldest(uint64_t remaining);

  const std::string directory_;  // ends with a slash
  const std::string draft_;
  const uint64_t keep_;
  const std::string node_;
  uint64_t pruned_ = 0;
  int fd_ = -1;
  OtherBackups others_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_BACKUP_ROTATION_H_
