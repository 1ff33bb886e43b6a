// The backups in a directory. Their order comes from their contents, never from a clock.
#ifndef TIDEMARK_NODE_BACKUP_BACKUP_DIRECTORY_H_
#define TIDEMARK_NODE_BACKUP_BACKUP_DIRECTORY_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "node/storage/files/file_system.h"
#include "protocol/session.h"

namespace tidemark::backup {

struct ListedBackup {
  std::string name;
  absl::StatusOr<protocol::Session> covers;  // or why the file is unusable
};

// Verifies the file's checksums without loading its state, and returns Backup::covers().
absl::StatusOr<protocol::Session> ReadCovers(storage::FileSystem* files, const std::string& path);

// Returns the sorted names of the files *.backup that are not hidden.
absl::StatusOr<std::vector<std::string>> BackupNames(const storage::FileSystem& files,
                                                     const std::string& directory);

// Verifies these files, and returns them by rising index. The unusable ones come first.
absl::StatusOr<std::vector<ListedBackup>> ListBackups(storage::FileSystem* files,
                                                      const std::string& directory);

// Returns the path of the intact backup whose history contains all other intact ones, and an error
// if there is none. Adds a warning for each damaged file.
absl::StatusOr<std::string> NewestBackup(storage::FileSystem* files, const std::string& directory,
                                         std::vector<std::string>* warnings);

}  // namespace tidemark::backup

#endif  // TIDEMARK_NODE_BACKUP_BACKUP_DIRECTORY_H_
