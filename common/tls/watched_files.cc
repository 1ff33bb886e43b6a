#include "common/tls/watched_files.h"

#include "common/base/concat.h"
#include "common/tls/piped_files.h"

namespace tidemark::net {

void WatchedFiles::Reload(bool always, absl::FunctionRef<absl::Status()> read, Reloaded* reloaded) {
  // Stat the files before reading them, or a change in between would be missed.
  std::string versions;
  for (const std::string& path : paths_) ConcatTo(&versions, VersionOfFile(path), ";");
  // Even `always` cannot read a pipe again, so report no reload if there are only pipes.
  const bool has_regular_file = versions.size() > paths_.size();
  if (!(always && has_regular_file) && versions == read_versions_) return;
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
