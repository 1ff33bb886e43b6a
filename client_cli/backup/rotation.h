// The directory of `backup DIR --keep N`.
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

// One run. Its functions are to be called in this order.
class BackupRotation {
 public:
  // `node` is the value of --node.
  BackupRotation(const std::string& directory, uint64_t keep, std::string node);
  ~BackupRotation();
  BackupRotation(const BackupRotation&) = delete;
  BackupRotation& operator=(const BackupRotation&) = delete;

  // Creates the directory if it is missing.
  absl::Status Open();
  // Returns false while another run uses the directory. Otherwise removes the drafts of killed
  // runs.
  bool TryLock();
  // Where the new backup is to be written. No restore chooses a file of this name.
  const std::string& draft() const { return draft_; }
  // For a full volume. Finds the newest backup whose history the cluster contains, and removes the
  // oldest backups that it covers, so that `keep` verified ones remain.
  absl::Status PruneEarly(const std::function<bool(const protocol::Session&)>& cluster_contains);
  // Verifies the draft, gives it its final name, syncs that, and returns its path.
  absl::StatusOr<std::string> Publish(const protocol::Session& covers);
  // Removes the oldest covered backups, so that `keep` remain with the new one.
  absl::Status Prune() { return RemoveOldest(keep_ - 1); }

  uint64_t pruned() const { return pruned_; }
  const OtherBackups& others() const { return others_; }
  // In Prometheus' text format. `bytes` is the size of the new backup.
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
