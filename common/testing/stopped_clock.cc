#include "common/testing/stopped_clock.h"

#include <cstdint>
#include <ctime>
#include <optional>
#include <utility>

#include "common/base/assert.h"
#include "common/base/mutex.h"

namespace tidemark::net {

// The linker sends each call of clock_gettime to TestClock (--wrap, in BUILD), so the product needs
// no hook.
int SystemClock(clockid_t clock, timespec* time) asm("__real_clock_gettime");
int TestClock(clockid_t clock, timespec* time) asm("__wrap_clock_gettime");

namespace {

constexpr int64_t kSecondUs = 1'000'000;

Mutex mutex;
std::optional<int64_t> stopped_at_us TM_GUARDED_BY(mutex);
int64_t offset_us TM_GUARDED_BY(mutex) = 0;

int64_t SystemNowUs() {
  timespec now{};
  SystemClock(CLOCK_BOOTTIME, &now);
  return now.tv_sec * kSecondUs + now.tv_nsec / 1'000;
}

}  // namespace

int TestClock(clockid_t clock, timespec* time) {
  if (clock != CLOCK_BOOTTIME) return SystemClock(clock, time);
  const MutexLock lock(mutex);
  // Each reading takes a microsecond, because a timer without a delay runs only at a later time.
  const int64_t us = stopped_at_us ? ++*stopped_at_us : SystemNowUs() + offset_us;
  *time = {.tv_sec = us / kSecondUs, .tv_nsec = us % kSecondUs * 1'000};
  return 0;
}

StoppedClock::StoppedClock() {
  const MutexLock lock(mutex);
  TM_ASSERT(!stopped_at_us);
  stopped_at_us = SystemNowUs() + offset_us;
}

void StoppedClock::Advance(Duration time) const {
  TM_ASSERT(is_stopped_);
  const MutexLock lock(mutex);
  *stopped_at_us += time.us;
}

void StoppedClock::Resume() {
  if (!std::exchange(is_stopped_, false)) return;
  const MutexLock lock(mutex);
  offset_us = *stopped_at_us - SystemNowUs();
  stopped_at_us.reset();
}

}  // namespace tidemark::net
