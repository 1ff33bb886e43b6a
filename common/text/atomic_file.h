// The writer of all output files. A file never has only a part of its text.
#ifndef TIDEMARK_COMMON_TEXT_ATOMIC_FILE_H_
#define TIDEMARK_COMMON_TEXT_ATOMIC_FILE_H_

#include <sys/types.h>

#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace tidemark {

// A file that is written in parts, and replaces the old one only when it is complete. It keeps the
// old file's permissions, and its owner and group as far as this user may set them. A symbolic link
// stays, even if its target is missing. A device, a pipe or a stream (streams.h) is not replaced:
// it gets the text.
class AtomicFile {
 public:
  // `mode`: the permissions if there is no old file.
  AtomicFile(std::string path, mode_t mode);
  ~AtomicFile();
  AtomicFile(const AtomicFile&) = delete;
  AtomicFile& operator=(const AtomicFile&) = delete;

  // The first error, after which the other functions do nothing.
  const absl::Status& status() const { return status_; }
  // Whether that error is a full disk or quota.
  bool is_out_of_space() const { return is_out_of_space_; }
  // REQUIRES: status().ok().
  int fd() const { return fd_; }
  void Write(std::string_view text);
  // Gives the file its name. Text and name are on the disk when this returns.
  void Complete();
  // The same without waiting for the disk, for a file that changes often.
  void CompleteWithoutSync();

 private:
  void SetPermissions();
  void Rename();
  void Check(bool ok);

  const std::string path_;
  const mode_t mode_;
  std::string target_;     // `path_` without symbolic links; empty if nothing is replaced
  std::string temporary_;  // empty if there is none
  int fd_ = -1;
  absl::Status status_;
  bool is_out_of_space_ = false;
};

// Writes an AtomicFile at once. All users can read a new one.
absl::Status WriteFileAtomically(const std::string& path, std::string_view text);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_ATOMIC_FILE_H_
