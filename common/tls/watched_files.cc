#include "common/tls/watched_files.h"

#include <sys/stat.h>

#include "common/base/concat.h"

namespace tidemark::net {

void WatchedFiles::Reload(bool always, absl::FunctionRef<absl::Status()> read, Reloaded* reloaded) {
  // Stat the files before reading them, or a change in between would be missed. The ctime catches
  // every change, even one of permissions only.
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
    // "failed" matches no real version, so each call retries, and reports the problem while it
    // lasts.
    read_versions_ = "failed";
    return reloaded->problems.push_back(std::move(status));
  }
  read_versions_ = std::move(versions);
  reloaded->taken = true;
}

}  // namespace tidemark::net
