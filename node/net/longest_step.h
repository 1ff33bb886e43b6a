// Tracks the maximum CPU time of a single event loop step. Unlike wall-clock time, CPU time
// hardly depends on what else the machine runs.
#ifndef TIDEMARK_NODE_NET_LONGEST_STEP_H_
#define TIDEMARK_NODE_NET_LONGEST_STEP_H_

#include <algorithm>
#include <ctime>

#include "common/base/time.h"
#include "common/net/clock.h"

namespace tidemark::net {

// Reading a thread's CPU time costs a system call, so this class does not read it before every
// step. It reuses the last reading if that reading is less than kPrecision old. As a result,
// cpu_time() may be too high by up to kPrecision.
class LongestStep {
 public:
  static constexpr Duration kPrecision = Duration::Millis(1);

  template <typename Step>
  void Measure(const Step& step) {
    Reading& start = LastReading();
    if (const Time now = Now(); now >= start.outdated_at) start = {CpuTime(), now + kPrecision};
    step();
    if (Now() + kPrecision - start.outdated_at > cpu_time_)
      cpu_time_ = std::max(cpu_time_, Duration{CpuTime().us - start.cpu_time.us});
  }
  const Duration& cpu_time() const { return cpu_time_; }

 private:
  struct Reading {
    Duration cpu_time;
    Time outdated_at;
  };

  static Reading& LastReading() {
    thread_local Reading reading;
    return reading;
  }
  static Duration CpuTime() {
    timespec used{};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return Duration{used.tv_sec * 1'000'000 + used.tv_nsec / 1'000};
  }

  Duration cpu_time_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_LONGEST_STEP_H_
