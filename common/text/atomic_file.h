// Writes output files atomically, so that a file never has partial contents.
#ifndef TIDEMARK_COMMON_TEXT_ATOMIC_FILE_H_
#define TIDEMARK_COMMON_TEXT_ATOMIC_FILE_H_

#include <sys/types.h>

#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace tidemark {

// A file that is written incrementally, and replaces the old file only when it is complete. It
// keeps the old file's permissions and, where allowed, its owner and group. A symbolic link is
// followed, even if its target is missing. A device, pipe or open stream (streams.h) is written
// directly instead.
class AtomicFile {
 public:
  // `mode`: the permissions if there is no old file.
  AtomicFile(std::string path, mode_t mode);
  ~AtomicFile();
  AtomicFile(const AtomicFile&) = delete;
  AtomicFile& operator=(const AtomicFile&) = delete;

  // The first error, after which the other functions do nothing.
  const absl::Status& status() const { return status_; }
  // Whether the error in status() is a full disk or an exceeded quota.
  bool is_out_of_space() const { return is_out_of_space_; }
  // REQUIRES: status().ok().
  int fd() const { return fd_; }
  void Write(std::string_view text);
  // Renames the temporary file into place. The contents and the name are synced to disk before this
  // returns.
  void Complete();
  // Like Complete, but without fsync. Meant for a file that changes often.
  void CompleteWithoutSync();

 private:
  void SetPermissions();
  void Rename();
  void Check(bool ok);

  const std::string path_;
  const mode_t mode_;
  // `path_` with symbolic links resolved. Empty if the output is written directly, as for a pipe.
  std::string target_;
  std::string temporary_;  // the temporary file's path; empty if there is none
  int fd_ = -1;
  absl::Status status_;
  bool is_out_of_space_ = false;
};

// Atomically replaces the file at `path` with `text`. A new file is world-readable.
absl::Status WriteFileAtomically(const std::string& path, std::string_view text);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_ATOMIC_FILE_H_
