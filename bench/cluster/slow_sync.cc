// For LD_PRELOAD: each sync takes 350 ms longer while the file in $SLOW_SYNC_FLAG exists.
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdlib>

namespace {

int Slowly(long call, int fd) {
  constexpr useconds_t kDelayUs = 350'000;
  const char* const flag = std::getenv("SLOW_SYNC_FLAG");
  if (flag != nullptr && access(flag, F_OK) == 0) usleep(kDelayUs);
  return static_cast<int>(syscall(call, fd));
}

}  // namespace

extern "C" int fsync(int fd) { return Slowly(SYS_fsync, fd); }
extern "C" int fdatasync(int fildes) { return Slowly(SYS_fdatasync, fildes); }
