// A temporary directory that is removed by the destructor.
#ifndef TIDEMARK_CLUSTER_TEMP_DIR_H_
#define TIDEMARK_CLUSTER_TEMP_DIR_H_

#include <string>

#include "absl/status/statusor.h"

namespace tidemark::cluster {

class TempDir {
 public:
  // Creates a new directory, in memory if possible: in the first of /dev/shm, TEST_TMPDIR, TMPDIR
  // and /tmp that can be written and has 256 MiB left, or else in the first that can be written.
  // Also removes the directories that killed owners have left there, which it knows by a marker. A
  // directory is in use as long as its owner, or a fork of it, lives and so holds the lock on it.
  static absl::StatusOr<TempDir> Create();
  TempDir(TempDir&& other) noexcept;
  TempDir& operator=(TempDir&& other) noexcept;
  ~TempDir();

  const std::string& path() const { return path_; }

 private:
  TempDir(std::string path, int lock);

  std::string path_;  // beside the marker, in the directory that is locked; empty if moved from
  int lock_ = -1;
  int owner_ = 0;  // the pid of the creator: a forked copy must not remove the directory
};

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_TEMP_DIR_H_
