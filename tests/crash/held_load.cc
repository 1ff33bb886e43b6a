// An LD_PRELOAD library that pauses a node after it has dropped its keys to make room for a
// received snapshot. The node stays paused while a test holds an exclusive flock on the file named
// by $HOLD_LOCK.
//
// The library pauses the first read of the snapshot file after an fsync of that file. The node
// calls fsync just before it drops its keys. While the file is still arriving, the node calls only
// fdatasync.
#include <fcntl.h>
#include <sys/file.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cstdlib>
#include <string>
#include <string_view>

namespace {

std::atomic<bool> was_snapshot_synced = false;

bool IsReceivedSnapshot(int fd) {
  std::array<char, 4096> path{};
  const std::string link = "/proc/self/fd/" + std::to_string(fd);
  return readlink(link.c_str(), path.data(), path.size() - 1) > 0 &&
         std::string_view(path.data()).ends_with("/snapshot.receiving");
}

}  // namespace

extern "C" int InterceptFsync(int fd) asm("fsync");
int InterceptFsync(int fd) {
  if (IsReceivedSnapshot(fd)) was_snapshot_synced = true;
  return static_cast<int>(syscall(SYS_fsync, fd));
}

extern "C" ssize_t InterceptPread(int fd, void* buffer, size_t bytes, off_t offset) asm("pread");
ssize_t InterceptPread(int fd, void* buffer, size_t bytes, off_t offset) {
  if (was_snapshot_synced && IsReceivedSnapshot(fd)) {
    const int lock_fd = open(getenv("HOLD_LOCK"), O_RDONLY | O_CLOEXEC);
    flock(lock_fd, LOCK_SH);
    close(lock_fd);
  }
  return syscall(SYS_pread64, fd, buffer, bytes, offset);
}
