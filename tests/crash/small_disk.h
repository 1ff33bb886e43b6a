// Small disks that a test can fill up. They are tmpfs in a mount namespace of this process, which
// needs no root where user namespaces are allowed.
#ifndef TIDEMARK_TESTS_CRASH_SMALL_DISK_H_
#define TIDEMARK_TESTS_CRASH_SMALL_DISK_H_

#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace tidemark::crash {

// After this call, what the process mounts is visible only to itself and its children. Must be
// called before the process has threads. Errors: the message says what the system does not allow,
// and what to do about it.
absl::Status EnterPrivateMountNamespace();

class SmallDisk {
 public:
  // Mounts a disk of `bytes` at `path`, for which it makes a directory. The destructor unmounts it.
  static absl::StatusOr<SmallDisk> Mount(const std::string& path, uint64_t bytes);
  SmallDisk(SmallDisk&& other) noexcept : path_(std::exchange(other.path_, {})) {}
  SmallDisk& operator=(SmallDisk&& other) noexcept {
    std::swap(path_, other.path_);
    return *this;
  }
  ~SmallDisk();

  // Writes a file that takes all the room.
  absl::Status Fill() const;
  absl::Status RemoveFiller() const;

 private:
  explicit SmallDisk(std::string path) : path_(std::move(path)) {}
  std::string FillerPath() const { return path_ + "/filler"; }

  std::string path_;  // empty if moved from
};

}  // namespace tidemark::crash

#endif  // TIDEMARK_TESTS_CRASH_SMALL_DISK_H_
