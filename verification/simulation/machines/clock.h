// A machine's own clock. It may run too fast or too slow and may jump ahead, but never goes back,
// because it is monotonic.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_MACHINES_CLOCK_H_
#define TIDEMARK_VERIFICATION_SIMULATION_MACHINES_CLOCK_H_

#include <cstdint>

#include "common/base/time.h"

namespace tidemark::simulation {

// The rates of clocks, in thousandths of the right one.
constexpr int64_t kSlowestClock = 900;
constexpr int64_t kFastestClock = 1'100;

// The time that no machine knows, and how wrong their clocks have been so far.
struct TrueTime {
  const int64_t& now_us;
  int64_t jumped_us = 0;  // all jumps together
  bool rates_differ = false;
};

class Clock {
 public:
  // Returns what the clock shows at the true time `now_us`.
  Time Read(int64_t now_us) const {
    if (rate_permille_ == 1000) return Time{shown_us_ + now_us - since_us_};
    return Time{shown_us_ + (now_us - since_us_) * rate_permille_ / 1000};
  }
  // Returns the first moment at which the clock shows at least `time`.
  int64_t WhenItShows(Time time) const {
    const int64_t left = time.us - shown_us_;
    if (left <= 0) return since_us_;
    if (rate_permille_ == 1000) return since_us_ + left;
    return since_us_ + (left * 1000 + rate_permille_ - 1) / rate_permille_;
  }
  void SetRate(int64_t now_us, int64_t rate_permille) {
    shown_us_ = Read(now_us).us;
    since_us_ = now_us;
    rate_permille_ = rate_permille;
  }
  void Jump(int64_t now_us, Duration ahead) {
    shown_us_ = Read(now_us).us + ahead.us;
    since_us_ = now_us;
  }

 private:
  int64_t since_us_ = 0;
  int64_t shown_us_ = 0;
  int64_t rate_permille_ = 1000;
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_MACHINES_CLOCK_H_
