// Virtual time, and what is still to happen in it.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_STEADY_SCHEDULER_H_
#define TIDEMARK_VERIFICATION_SIMULATION_STEADY_SCHEDULER_H_

#include <cstdint>
#include <functional>
#include <utility>

#include "common/base/assert.h"
#include "common/base/time.h"
#include "verification/simulation/event_queue.h"
#include "verification/simulation/slots.h"

namespace tidemark::simulation::steady {

using Action = std::function<void()>;

class Scheduler {
 public:
  Time now() const { return now_; }
  uint64_t event_count() const { return event_count_; }

  // Actions of the same moment run in the order in which they were scheduled.
  void RunAt(Time time, Action&& action) {
    TM_ASSERT(time >= now_);
    queue_.Push(time.us, EventKind::kWake, 0, actions_.Put(std::move(action)));
  }
  void RunAfter(Duration duration, Action&& action) { RunAt(now_ + duration, std::move(action)); }

  void RunFor(Duration duration) {
    const Time end = now_ + duration;
    while (!queue_.empty() && queue_.next_us() <= end.us) {
      const Event event = queue_.Pop();
      now_ = Time{event.at_us};
      ++event_count_;
      const Action action = std::move(actions_.Take(event.argument));
      action();
    }
    now_ = end;
  }

 private:
  Time now_;
  uint64_t event_count_ = 0;
  EventQueue queue_;
  Slots<Action> actions_;
};

}  // namespace tidemark::simulation::steady

#endif  // TIDEMARK_VERIFICATION_SIMULATION_STEADY_SCHEDULER_H_
