// Files in memory, for a node that keeps nothing on disk. It still needs files, because it takes
// snapshots to keep its log short. Syncing does nothing.
#ifndef TIDEMARK_NODE_STORAGE_FILES_MEMORY_FILE_SYSTEM_H_
#define TIDEMARK_NODE_STORAGE_FILES_MEMORY_FILE_SYSTEM_H_

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "node/storage/files/file_system.h"

namespace tidemark::storage {

// Directories do not exist: a file's name is its whole path. Not thread-safe.
class MemoryFileSystem final : public FileSystem {
 public:
  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override;
  bool Exists(const std::string& path) const override { return contents_by_path_.contains(path); }
  absl::StatusOr<std::vector<std::string>> List(const std::string& directory) const override;
  absl::Status MakeDirectories(const std::string& /*path*/) override { return absl::OkStatus(); }
  absl::Status SyncDirectory(const std::string& /*path*/) override { return absl::OkStatus(); }
  absl::Status Rename(const std::string& from, const std::string& to) override;
  absl::Status Remove(const std::string& path) override;
  absl::StatusOr<std::unique_ptr<DirectoryLock>> LockExclusive(const std::string& path) override;
  absl::StatusOr<std::unique_ptr<DirectoryLock>> LockShared(const std::string& path) override {
    return LockExclusive(path);
  }

 private:
  // The contents of each file, by path. They are shared with open files, which stay usable after
  // the name has been removed.
  std::map<std::string, std::shared_ptr<std::string>> contents_by_path_;
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_FILES_MEMORY_FILE_SYSTEM_H_
