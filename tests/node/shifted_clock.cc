// A library to preload. It moves the process's time of day by CLOCK_SHIFT_S seconds, while the
// kernel goes on dating files by the machine's clock.
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdlib>
#include <ctime>

extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  const auto result = static_cast<int>(syscall(SYS_clock_gettime, clock, time));
  const char* const shift_s = getenv("CLOCK_SHIFT_S");
  if (result == 0 && clock == CLOCK_REALTIME && shift_s != nullptr) {
    time->tv_sec += strtol(shift_s, nullptr, 10);
  }
  return result;
}
