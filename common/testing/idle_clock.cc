// For LD_PRELOAD: a program's monotonic clocks show a millisecond for each byte of the file that
// $IDLE_CLOCK_FILE names. See idle_clock.py.
#include <dlfcn.h>
#include <linux/futex.h>
#include <pthread.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <ctime>

namespace {

constexpr int64_t kSecondNs = 1'000'000'000;
std::atomic<int64_t> last_reading_ns;
std::atomic<int64_t> alarm_at_ns;

int64_t ToNs(const timespec& time) { return time.tv_sec * kSecondNs + time.tv_nsec; }
timespec FromNs(int64_t ns) { return {.tv_sec = ns / kSecondNs, .tv_nsec = ns % kSecondNs}; }

int64_t NowNs() {
  const char* const path = std::getenv("IDLE_CLOCK_FILE");
  struct stat file = {};
  if (path == nullptr || stat(path, &file) != 0) std::abort();
  // Each reading takes a microsecond, because an event loop spins until its timer is in the past.
  const int64_t file_ns = file.st_size * 1'000'000;
  int64_t last = last_reading_ns;
  while (last < file_ns && !last_reading_ns.compare_exchange_weak(last, file_ns)) {
  }
  return last_reading_ns += 1'000;
}

auto RealSyscall() { return reinterpret_cast<decltype(&syscall)>(dlsym(RTLD_NEXT, "syscall")); }

// The kernel compares a deadline with the real clock, which is far ahead.
timespec RealDeadline(const timespec& deadline) {
  timespec real{};
  RealSyscall()(SYS_clock_gettime, CLOCK_MONOTONIC, &real);
  return FromNs(ToNs(deadline) - NowNs() + ToNs(real));
}

void* RaiseAlarmWhenDue(void* /*unused*/) {
  while (NowNs() < alarm_at_ns) usleep(10'000);
  kill(getpid(), SIGALRM);
  return nullptr;
}

}  // namespace

extern "C" int GetTime(clockid_t clock, timespec* time) asm("clock_gettime");
int GetTime(clockid_t clock, timespec* time) {
  if (clock != CLOCK_MONOTONIC && clock != CLOCK_BOOTTIME) {
    return static_cast<int>(RealSyscall()(SYS_clock_gettime, clock, time));
  }
  *time = FromNs(NowNs());
  return 0;
}

// std::condition_variable waits with this function.
extern "C" int WaitUntil(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                         const timespec* deadline) asm("pthread_cond_clockwait");
int WaitUntil(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
              const timespec* deadline) {
  const timespec real_deadline = clock == CLOCK_MONOTONIC ? RealDeadline(*deadline) : *deadline;
  const auto wait =
      reinterpret_cast<decltype(&WaitUntil)>(dlsym(RTLD_NEXT, "pthread_cond_clockwait"));
  return wait(condition, mutex, clock, &real_deadline);
}

// std::future waits with this function. The parameters are named for a futex.
extern "C" intptr_t Syscall(intptr_t number, void* word, intptr_t operation, intptr_t value,
                            const timespec* deadline, void* other_word,
                            intptr_t mask) asm("syscall");
intptr_t Syscall(intptr_t number, void* word, intptr_t operation, intptr_t value,
                 const timespec* deadline, void* other_word, intptr_t mask) {
  const bool is_timed_wait =
      number == SYS_futex && deadline != nullptr &&
      (static_cast<int>(operation) & ~FUTEX_PRIVATE_FLAG) == FUTEX_WAIT_BITSET;
  const timespec real_deadline = is_timed_wait ? RealDeadline(*deadline) : timespec{};
  return RealSyscall()(number, word, operation, value, is_timed_wait ? &real_deadline : deadline,
                       other_word, mask);
}

extern "C" unsigned SetAlarm(unsigned seconds) asm("alarm");
unsigned SetAlarm(unsigned seconds) {
  alarm_at_ns = seconds == 0 ? INT64_MAX : NowNs() + seconds * kSecondNs;
  pthread_t thread{};
  if (seconds != 0 && pthread_create(&thread, nullptr, RaiseAlarmWhenDue, nullptr) != 0)
    std::abort();
  return 0;
}
