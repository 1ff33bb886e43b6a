// Wakes a client when the next of its deadlines has come, with timers that cannot be cancelled.
#ifndef TIDEMARK_CLIENT_ALARM_H_
#define TIDEMARK_CLIENT_ALARM_H_

#include <functional>
#include <set>
#include <utility>

#include "common/base/time.h"

namespace tidemark::client {

class Alarm {
 public:
  // Calls the function at that time, or as soon as possible after it.
  using RunAt = std::function<void(Time, std::function<void()>)>;

  // The alarm must outlive all timers.
  Alarm(RunAt run_at, std::function<void()> ring)
      : run_at_(std::move(run_at)), ring_(std::move(ring)) {}

  // Rings at `next` at the latest, and perhaps earlier, too. A timer that will ring by then is
  // enough: when it does, the caller sets the alarm again. So a call that takes long does not get a
  // timer with each short one that ends before it.
  void Set(Time next) {
    if (next == Time::Never() || (!timers_.empty() && *timers_.begin() <= next)) return;
    timers_.insert(next);
    run_at_(next, [this, next] {
      timers_.erase(next);
      ring_();
    });
  }

 private:
  const RunAt run_at_;
  const std::function<void()> ring_;
  std::set<Time> timers_;  // have not rung yet
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_ALARM_H_
