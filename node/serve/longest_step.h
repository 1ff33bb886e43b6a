// Tracks the maximum CPU time of a single event loop step. Unlike wall-clock time, CPU time
// hardly depends on what else the machine runs.
#ifndef TIDEMARK_NODE_SERVE_LONGEST_STEP_H_
#define TIDEMARK_NODE_SERVE_LONGEST_STEP_H_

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
    CpuTimeSample& start = LastSample();
    if (const Time now = Now(); now >= start.expires_at) {
      start = {ThreadCpuTime(), now + kPrecision};
    }
    step();
    if (Now() + kPrecision - start.expires_at > cpu_time_) {
      cpu_time_ = std::max(cpu_time_, Duration{ThreadCpuTime().us - start.cpu_time.us});
    }
  }
  const Duration& cpu_time() const { return cpu_time_; }

 private:
  struct CpuTimeSample {
    Duration cpu_time;
    Time expires_at;
  };

  static CpuTimeSample& LastSample() {
    thread_local CpuTimeSample sample;
    return sample;
  }
  static Duration ThreadCpuTime() {
    timespec cpu_clock{};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &cpu_clock);
    return Duration{cpu_clock.tv_sec * 1'000'000 + cpu_clock.tv_nsec / 1'000};
  }

  Duration cpu_time_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_SERVE_LONGEST_STEP_H_
