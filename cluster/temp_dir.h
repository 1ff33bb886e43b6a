// A temporary directory that is removed by the destructor.
#ifndef TIDEMARK_CLUSTER_TEMP_DIR_H_
#define TIDEMARK_CLUSTER_TEMP_DIR_H_

#include <string>

#include "absl/status/statusor.h"

namespace tidemark::cluster {

class TempDir {
 public:
  // Creates a new directory, in memory if possible. Uses the first of /dev/shm, TEST_TMPDIR, TMPDIR
  // and /tmp that is writable and has 256 MiB free, or else the first writable one.
  //
  // Also removes directories that killed processes left there: those that have a TempDir's marker,
  // and whose file lock no process holds.
  static absl::StatusOr<TempDir> Create();
  TempDir(TempDir&& other) noexcept;
  TempDir& operator=(TempDir&& other) noexcept;
  ~TempDir();

  const std::string& path() const { return path_; }

 private:
  TempDir(std::string path, int lock_fd);

  std::string path_;  // a subdirectory of the locked directory; empty if moved from
  int lock_fd_ = -1;
  int owner_pid_ = 0;  // the pid of the creator: a forked copy must not remove the directory
};

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_TEMP_DIR_H_
