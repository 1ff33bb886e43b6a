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
  using Scheduler = std::function<void(Time, std::function<void()>)>;

  // The alarm must outlive all timers.
  Alarm(Scheduler schedule, std::function<void()> on_ring)
      : schedule_(std::move(schedule)), on_ring_(std::move(on_ring)) {}

  // Makes the alarm ring at `time` or earlier. No timer is added if one is already due by then,
  // because the caller sets the alarm again whenever it rings. This keeps timers from piling up.
  void RingNoLaterThan(Time time) {
    if (time == Time::Never() || (!pending_timers_.empty() && *pending_timers_.begin() <= time)) {
      return;
    }
    pending_timers_.insert(time);
    schedule_(time, [this, time] {
      pending_timers_.erase(time);
      on_ring_();
    });
  }

 private:
  const Scheduler schedule_;
  const std::function<void()> on_ring_;
  std::set<Time> pending_timers_;
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_ALARM_H_
