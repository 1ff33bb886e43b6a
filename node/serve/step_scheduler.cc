#include "node/serve/step_scheduler.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "common/net/clock.h"

namespace tidemark::net {
namespace {

thread_local EventLoop* stepping_loop = nullptr;  // this thread's loop, if it may run steps
thread_local bool step_is_posted = false;

int MillisUntil(Time deadline) {
  if (deadline == Time::Never()) return -1;
  return static_cast<int>(std::clamp<int64_t>(((deadline - Now()).us + 999) / 1'000, 0, 60'000));
}

}  // namespace

StepScheduler::StepScheduler(StepFunction step) : step_(std::move(step)) {}

void StepScheduler::AllowStepsIn(EventLoop* loop) {
  loop->Post([loop] { stepping_loop = loop; });
}

void StepScheduler::NotifyInputReady() {
  if (stepping_loop == nullptr) return doorbell_.Ring();
  if (!std::exchange(step_is_posted, true)) stepping_loop->Post([this] { TryStep(); });
}

// Runs a step in this I/O thread without blocking. If another thread is running one, or
// `io_threads_may_step_` is false, wakes the core thread instead.
void StepScheduler::TryStep() {
  step_is_posted = false;
  if (mutex_.try_lock()) {
    const MutexLock lock(mutex_, std::adopt_lock);
    const std::optional<Time> next_deadline = io_threads_may_step_ ? step_() : std::nullopt;
    if (next_deadline && *next_deadline >= core_wakes_at_) return;
    if (!next_deadline) io_threads_may_step_ = false;
  }
  doorbell_.Ring();
}

bool StepScheduler::Sleep(Time deadline, int fd, bool let_io_threads_step) {
  {
    const MutexLock lock(mutex_);
    core_wakes_at_ = deadline;
    io_threads_may_step_ = let_io_threads_step;
  }
  const bool readable = doorbell_.Wait(MillisUntil(deadline), fd).other;
  io_threads_may_step_ = false;
  const MutexLock step_has_ended(mutex_);
  return readable;
}

}  // namespace tidemark::net
