// Decides which thread runs the server's next step. By default that is the core thread. While the
// core thread sleeps, an I/O thread that has read a request may run the step itself, which avoids
// thread switches. The core thread still wakes up for each deadline, so a busy I/O thread cannot
// delay a heartbeat.
#ifndef TIDEMARK_NODE_SERVE_STEP_SCHEDULER_H_
#define TIDEMARK_NODE_SERVE_STEP_SCHEDULER_H_

#include <atomic>
#include <functional>
#include <optional>

#include "common/base/mutex.h"
#include "common/base/time.h"
#include "common/net/doorbell.h"
#include "common/net/event_loop.h"

namespace tidemark::net {

class StepScheduler {
 public:
  // Runs one step in an I/O thread. Returns the next deadline, or nullopt if the core thread must
  // take over at once.
  using StepFunction = std::function<std::optional<Time>()>;
  explicit StepScheduler(StepFunction step);

  // Allows the thread of `loop` to run steps. That thread must be stopped before this object is
  // destroyed.
  void AllowStepsIn(EventLoop* loop);
  // Signals that there is input for a step. Thread-safe. If the calling thread may run steps, it
  // first reads its other ready connections, to batch their requests.
  void NotifyInputReady();
  // If the thread of `loop` is asleep, the calling thread stands in for it: it tries to run a step
  // and send the output. Returns false if that thread is awake.
  bool StepInPlaceOf(EventLoop* loop) {
    return loop->TryRun([this] { TryStep(); });
  }

  // Called by the core thread. Sleeps until `deadline`, until `fd` is readable, or until the thread
  // must run a step. If `let_io_threads_step`, I/O threads may run steps until this call returns.
  // Returns whether `fd` is readable.
  bool Sleep(Time deadline, int fd, bool let_io_threads_step);

 private:
  void TryStep();

  const StepFunction step_;
  Doorbell doorbell_;
  Mutex mutex_;  // held while an I/O thread runs a step
  std::atomic<bool> io_threads_may_step_ = false;
  Time core_wakes_at_ TM_GUARDED_BY(mutex_);  // the core thread's next deadline
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_SERVE_STEP_SCHEDULER_H_
