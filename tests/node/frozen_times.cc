// A library to preload. Once the process has set a file's time, writes no longer move that of any
// file, as on an SMB share.
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <atomic>

namespace {

std::atomic<bool> is_frozen = false;

int SetTimes(int fd, const char* path, const timespec* times, int flags) {
  is_frozen = true;
  return static_cast<int>(syscall(SYS_utimensat, fd, path, times, flags));
}

}  // namespace

extern "C" int InterceptUtimensat(int, const char*, const timespec*, int) asm("utimensat");
int InterceptUtimensat(int fd, const char* path, const timespec* times, int flags) {
  return SetTimes(fd, path, times, flags);
}

extern "C" int InterceptFutimens(int fd, const timespec* times) asm("futimens");
int InterceptFutimens(int fd, const timespec* times) { return SetTimes(fd, nullptr, times, 0); }

extern "C" ssize_t InterceptPwrite(int fd, const void* bytes, size_t count, off_t at) asm("pwrite");
ssize_t InterceptPwrite(int fd, const void* bytes, size_t count, off_t at) {
  struct stat before = {};
  const bool keeps_time = is_frozen && fstat(fd, &before) == 0;
  const ssize_t written = syscall(SYS_pwrite64, fd, bytes, count, at);
  if (keeps_time) SetTimes(fd, nullptr, std::array{before.st_atim, before.st_mtim}.data(), 0);
  return written;
}
