#include "common/tls/watched_files.h"

#include <sys/stat.h>

#include "common/base/concat.h"

namespace tidemark::net {

void WatchedFiles::Reload(bool always, absl::FunctionRef<absl::Status()> read, Reloaded* reloaded) {
  // The versions are noted before the files are read. Otherwise a change in between would be
  // missed. Their last part changes whatever happens to a file, also if only its permissions do.
  std::string versions;
  for (const std::string& path : paths_) {
    struct stat file = {};
    if (path.empty() || stat(path.c_str(), &file) != 0) continue;
    ConcatTo(&versions, file.st_ino, ",", file.st_size, ",", file.st_mtim.tv_sec, ",",
             file.st_mtim.tv_nsec, ",", file.st_ctim.tv_sec, ",", file.st_ctim.tv_nsec, ";");
  }
  if (!always && versions == read_versions_) return;
  absl::Status status = read();
  if (!status.ok()) {
    // No files have this version, so each call tries again, and reports the problem while it lasts.
    read_versions_ = "failed";
    return reloaded->problems.push_back(std::move(status));
  }
  read_versions_ = std::move(versions);
  reloaded->taken = true;
}

}  // namespace tidemark::net
