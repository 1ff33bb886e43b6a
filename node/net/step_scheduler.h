// Decides which thread makes the next step. That is the core thread, but while it sleeps it lends
// the core to the I/O threads: one that has read something then makes the step itself, and neither
// a request nor its reply changes threads. The core thread still wakes up for each deadline, so an
// I/O thread that is busy with its connections delays no heartbeat.
#ifndef TIDEMARK_NODE_NET_STEP_SCHEDULER_H_
#define TIDEMARK_NODE_NET_STEP_SCHEDULER_H_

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
  // Makes one step in an I/O thread. Returns the next deadline, or nullopt if the core thread must
  // go on at once.
  using Step = std::function<std::optional<Time>()>;
  explicit StepScheduler(Step step);

  // The thread of `loop` may make steps. It must be stopped before this object is destroyed.
  void Admit(EventLoop* loop);
  // For any thread: there is something for a step. An admitted thread first serves its other
  // connections that are ready, so that their requests share the step.
  void Announce();
  // The same, but if `loop` sleeps, the calling thread makes the step in its place and sends what
  // that loop would send. Returns false if it does not sleep.
  bool StepInPlaceOf(EventLoop* loop) {
    return loop->TryRun([this] { TryStep(); });
  }

  // For the core thread: sleeps until `deadline`, until `fd` is readable, or until it has to make a
  // step. No other thread makes one after this has returned. Returns whether `fd` is readable.
  bool Sleep(Time deadline, int fd, bool lends);

 private:
  void TryStep();

  const Step step_;
  Doorbell bell_;
  Mutex mutex_;  // is held during a step of an I/O thread
  std::atomic<bool> lent_ = false;
  Time wakes_at_ TM_GUARDED_BY(mutex_);  // the core thread
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_STEP_SCHEDULER_H_
