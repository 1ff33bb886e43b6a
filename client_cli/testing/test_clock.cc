// Lets a test control net::Now() in a program that the test has started. Two variables do that:
//
//   TEST_CLOCK_SLOWDOWN  the clock runs this many times slower than real time
//   TEST_CLOCK_FILE      the clock is ahead by a millisecond for each byte of this file
//
// A program that sleeps notices a jump when the program wakes up for its next timer.
#include <sys/stat.h>

#include <cstdint>
#include <cstdlib>
#include <ctime>

namespace tidemark::cli {

// The linker sends each call of clock_gettime to TestClock (--wrap, in BUILD).
int SystemClock(clockid_t clock, timespec* time) asm("__real_clock_gettime");
int TestClock(clockid_t clock, timespec* time) asm("__wrap_clock_gettime");

int TestClock(clockid_t clock, timespec* time) {
  constexpr int64_t kSecondNs = 1'000'000'000;
  const int result = SystemClock(clock, time);
  if (result != 0 || clock != CLOCK_BOOTTIME) return result;
  int64_t ns = time->tv_sec * kSecondNs + time->tv_nsec;
  if (const char* slowdown = std::getenv("TEST_CLOCK_SLOWDOWN")) {
    ns /= std::strtol(slowdown, nullptr, 10);
  }
  const char* const path = std::getenv("TEST_CLOCK_FILE");
  struct stat file = {};
  if (path != nullptr && stat(path, &file) == 0) ns += file.st_size * 1'000'000;
  *time = {.tv_sec = ns / kSecondNs, .tv_nsec = ns % kSecondNs};
  return 0;
}

}  // namespace tidemark::cli
