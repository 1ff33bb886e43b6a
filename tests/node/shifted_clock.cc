// A library to preload. It moves the process's time of day by CLOCK_SHIFT_S seconds, while the
// kernel goes on dating files by the machine's clock.
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdlib>
#include <ctime>

extern "C" int clock_gettime(clockid_t clock_id, timespec* tp) noexcept {
  const auto result = static_cast<int>(syscall(SYS_clock_gettime, clock_id, tp));
  const char* const shift_s = getenv("CLOCK_SHIFT_S");
  if (result == 0 && clock_id == CLOCK_REALTIME && shift_s != nullptr) {
    tp->tv_sec += strtol(shift_s, nullptr, 10);
  }
  return result;
}
