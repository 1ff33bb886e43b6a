#include "tests/crash/small_disk.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <vector>

#include "common/base/concat.h"

namespace tidemark::crash {
namespace {

absl::Status WriteProcFile(const std::string& path, const std::string& text) {
  std::ofstream file(path);
  file << text;
  if (file.flush()) return absl::OkStatus();
  return absl::PermissionDeniedError(Concat("cannot write ", path));
}

// Maps root inside the namespace to the user that we are outside.
absl::Status MapIds(uid_t user, gid_t group) {
  if (absl::Status status = WriteProcFile("/proc/self/setgroups", "deny"); !status.ok()) {
    return status;
  }
  const std::string uid_map = Concat("0 ", user, " 1");
  if (absl::Status status = WriteProcFile("/proc/self/uid_map", uid_map); !status.ok()) {
    return status;
  }
  return WriteProcFile("/proc/self/gid_map", Concat("0 ", group, " 1"));
}

absl::Status MakeNamespaces() {
  const uid_t user = geteuid();
  const gid_t group = getegid();
  if (unshare(CLONE_NEWUSER | CLONE_NEWNS) == 0) return MapIds(user, group);
  const int error = errno;
  // With a changed root there are no user namespaces, but root does not need one.
  if (unshare(CLONE_NEWNS) == 0) return absl::OkStatus();
  return absl::ErrnoToStatus(
      error,
      "cannot make a user and a mount namespace (man 2 unshare), in which this test mounts small "
      "disks. Allow them (sysctl kernel.unprivileged_userns_clone=1, or "
      "user.max_user_namespaces), or run it outside the sandbox "
      "(bazel test --spawn_strategy=local)");
}

}  // namespace

absl::Status EnterPrivateMountNamespace() {
  if (absl::Status status = MakeNamespaces(); !status.ok()) return status;
  // A changed root is not a mount point, so mount fails with EINVAL. What is mounted below it
  // disappears with this process anyway.
  const bool is_private = mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0;
  if (is_private || errno == EINVAL) return absl::OkStatus();
  return absl::ErrnoToStatus(errno, "cannot make this process's mounts private");
}

absl::StatusOr<SmallDisk> SmallDisk::Mount(const std::string& path, uint64_t bytes) {
  if (mkdir(path.c_str(), 0700) != 0 && errno != EEXIST) {
    return absl::ErrnoToStatus(errno, Concat("cannot make ", path));
  }
  const std::string mount_options = Concat("size=", bytes);
  if (mount("tmpfs", path.c_str(), "tmpfs", 0, mount_options.c_str()) == 0) return SmallDisk(path);
  return absl::ErrnoToStatus(errno, Concat("cannot mount a tmpfs of ", bytes, " at ", path));
}

SmallDisk::~SmallDisk() {
  if (!path_.empty()) umount2(path_.c_str(), MNT_DETACH);
}

absl::Status SmallDisk::Fill() const {
  const int fd = open(FillerPath().c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  if (fd < 0) return absl::ErrnoToStatus(errno, Concat("cannot make ", FillerPath()));
  const std::vector<char> page(4096, 'f');
  while (write(fd, page.data(), page.size()) > 0) continue;
  const int error = errno;
  close(fd);
  if (error == ENOSPC) return absl::OkStatus();
  return absl::ErrnoToStatus(error, Concat("cannot fill ", FillerPath()));
}

absl::Status SmallDisk::RemoveFiller() const {
  if (unlink(FillerPath().c_str()) == 0 || errno == ENOENT) return absl::OkStatus();
  return absl::ErrnoToStatus(errno, Concat("cannot remove ", FillerPath()));
}

}  // namespace tidemark::crash
