// Writes a file so that it never has only a part of its text.
#ifndef TIDEMARK_COMMON_TEXT_ATOMIC_FILE_H_
#define TIDEMARK_COMMON_TEXT_ATOMIC_FILE_H_

#include <sys/types.h>

#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace tidemark {

// A file that is written in parts, and replaces the old one, with its permissions, only when it is
// complete. Follows a symbolic link. A device or a pipe, such as /dev/stdout, is not replaced: it
// gets the text.
class AtomicFile {
 public:
  // `mode`: the permissions if there is no old file.
  AtomicFile(std::string path, mode_t mode);
  ~AtomicFile();
  AtomicFile(const AtomicFile&) = delete;
  AtomicFile& operator=(const AtomicFile&) = delete;

  // The first error, after which the other functions do nothing.
  const absl::Status& status() const { return status_; }
  void Write(std::string_view text);
  // Waits until the text is on the disk.
  void Sync();
  void Complete();

 private:
  void Check(bool ok);

  const std::string path_;
  mode_t mode_;
  std::string target_;     // `path_` without symbolic links
  std::string temporary_;  // empty if there is none
  int fd_ = -1;
  absl::Status status_;
};

// Writes an AtomicFile at once. All users can read a new one.
absl::Status WriteFileAtomically(const std::string& path, std::string_view text);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_ATOMIC_FILE_H_
