// Wakes a client at its next deadline, using timers that cannot be cancelled.
#ifndef TIDEMARK_CLIENT_ALARM_H_
#define TIDEMARK_CLIENT_ALARM_H_

#include <functional>
#include <set>
#include <utility>

#include "common/base/time.h"

namespace tidemark::client {

class Alarm {
 public:
  // Schedules the given function for the given time, or as soon as possible after it.
  using RunAt = std::function<void(Time, std::function<void()>)>;

  // The alarm must outlive all timers.
  Alarm(RunAt run_at, std::function<void()> ring)
      : run_at_(std::move(run_at)), ring_(std::move(ring)) {}

  // Makes the alarm ring at `next` or earlier. No timer is added if one is already due by then,
  // because the caller sets the alarm again whenever it rings. This keeps timers from piling up.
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
  std::set<Time> timers_;  // the times of the pending timers
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_ALARM_H_
