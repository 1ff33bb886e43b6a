#include "node/net/step_scheduler.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "common/net/clock.h"

namespace tidemark::net {
namespace {

thread_local EventLoop* admitted_loop = nullptr;  // this thread's loop, if it may run steps
thread_local bool step_is_posted = false;

int MillisUntil(Time deadline) {
  if (deadline == Time::Never()) return -1;
  return static_cast<int>(std::clamp<int64_t>(((deadline - Now()).us + 999) / 1'000, 0, 60'000));
}

}  // namespace

StepScheduler::StepScheduler(Step step) : step_(std::move(step)) {}

void StepScheduler::Admit(EventLoop* loop) {
  loop->Post([loop] { admitted_loop = loop; });
}

void StepScheduler::Announce() {
  if (admitted_loop == nullptr) return bell_.Ring();
  if (!std::exchange(step_is_posted, true)) admitted_loop->Post([this] { TryStep(); });
}

// Runs a step in this I/O thread without blocking. If another thread is running one, or `lent_` is
// false, wakes the core thread instead.
void StepScheduler::TryStep() {
  step_is_posted = false;
  if (mutex_.try_lock()) {
    const MutexLock lock(mutex_, std::adopt_lock);
    const std::optional<Time> next = lent_ ? step_() : std::nullopt;
    if (next && *next >= wakes_at_) return;
    if (!next) lent_ = false;
  }
  bell_.Ring();
}

bool StepScheduler::Sleep(Time deadline, int fd, bool lends) {
  {
    const MutexLock lock(mutex_);
    wakes_at_ = deadline;
    lent_ = lends;
  }
  const bool readable = bell_.Wait(MillisUntil(deadline), fd).other;
  lent_ = false;
  const MutexLock step_has_ended(mutex_);
  return readable;
}

}  // namespace tidemark::net
