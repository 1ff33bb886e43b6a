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
  // `node_program` is the node binary (--node), which verifies the backups.
  BackupRotation(const std::string& directory, uint64_t keep_count, std::string node_program);
  ~BackupRotation();
  BackupRotation(const BackupRotation&) = delete;
  BackupRotation& operator=(const BackupRotation&) = delete;

  // Creates the directory if it is missing.
  absl::Status Open();
  // Locks the directory and removes temporary files left by killed runs. Returns false if another
  // run holds the lock.
  bool TryLock();
  // The temporary path for the new backup. A restore never picks a file with this name.
  const std::string& draft_path() const { return draft_path_; }
  // Frees space on a full volume. Finds the newest backup whose history the cluster still contains.
  // Then removes the oldest backups that it supersedes, until `keep_count` verified ones remain.
  absl::Status PruneToFreeSpace(
      const std::function<bool(const protocol::Session&)>& cluster_contains);
  // Verifies the new backup, renames it to its final name, syncs the directory, and returns the
  // path.
  absl::StatusOr<std::string> Publish(const protocol::Session& last_position);
  // Removes the oldest superseded backups, so that `keep_count` remain including the new one.
  absl::Status Prune() { return RemoveOldest(keep_count_ - 1); }

  uint64_t pruned_count() const { return pruned_count_; }
  const OtherBackups& other_backups() const { return other_backups_; }
  // Returns metrics in Prometheus' text format. `backup_bytes` is the size of the new backup.
  std::string FormatMetrics(uint64_t backup_bytes) const;

 private:
  absl::Status RemoveOldest(uint64_t count_to_keep);

  const std::string directory_;  // ends with a slash
  const std::string draft_path_;
  const uint64_t keep_count_;
  const std::string node_program_;
  uint64_t pruned_count_ = 0;
  int directory_fd_ = -1;
  OtherBackups other_backups_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_BACKUP_ROTATION_H_
