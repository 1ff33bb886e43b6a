// Stops net::Now() for all threads of a test, so that no timeout expires while the test does what
// has to happen before that timeout.
#ifndef TIDEMARK_COMMON_TESTING_STOPPED_CLOCK_H_
#define TIDEMARK_COMMON_TESTING_STOPPED_CLOCK_H_

#include "common/base/time.h"

namespace tidemark::net {

// Only one object may exist at a time.
class StoppedClock {
 public:
  StoppedClock();
  ~StoppedClock() { Resume(); }
  StoppedClock(const StoppedClock&) = delete;
  StoppedClock& operator=(const StoppedClock&) = delete;

  // An event loop that sleeps notices the new time when the loop wakes up for its next timer.
  void Advance(Duration time) const;
  // Lets the clock run on from where it stands.
  void Resume();

 private:
  bool is_stopped_ = true;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_TESTING_STOPPED_CLOCK_H_
