// The directory of `backup DIR --keep N`.
#ifndef TIDEMARK_CLIENT_CLI_BACKUP_ROTATION_H_
#define TIDEMARK_CLIENT_CLI_BACKUP_ROTATION_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client_cli/backup/check.h"
#include "protocol/session.h"

namespace tidemark::cli {

// One run. Its functions are to be called in this order.
class BackupRotation {
 public:
  explicit BackupRotation(const std::string& directory);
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
  // Verifies the draft, gives it its final name, syncs that, and returns its path.
  absl::StatusOr<std::string> Publish(const protocol::Session& covers);
  // Removes the oldest covered backups, so that `keep` remain with the new one. Returns how many it
  // has removed.
  absl::StatusOr<uint64_t> Prune(uint64_t keep);

  const OtherBackups& others() const { return others_; }
  // In Prometheus' text format. `bytes` is the size of the new backup.
  std::string Metrics(uint64_t bytes) const;

 private:
  const std::string directory_;  // ends with a slash
  const std::string draft_;
  int fd_ = -1;
  OtherBackups others_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_BACKUP_ROTATION_H_
