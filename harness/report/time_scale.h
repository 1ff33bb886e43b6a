// Maps a run's times to x positions: short intervals are widened, and idle time is compressed.
// scale.js does the same for the HTML page, taking hidden events into account.
#ifndef TIDEMARK_HARNESS_REPORT_TIME_SCALE_H_
#define TIDEMARK_HARNESS_REPORT_TIME_SCALE_H_

#include <cstdint>
#include <string>
#include <vector>

namespace tidemark::report {

class TimeScale {
 public:
  struct Span {
    int64_t from_us = 0;
    int64_t to_us = 0;
    double min_width = 0;  // the minimum width, roughly in pixels
  };

  // `event_times_us` are the event times, and must not be empty. The ends of `spans` are added to
  // them.
  TimeScale(std::vector<int64_t> event_times_us, const std::vector<Span>& spans);

  // Returns the x position of time `us`, roughly in pixels, clamped to [0, width()].
  double XOf(int64_t us) const;
  double width() const { return x_positions_.back(); }
  const std::vector<int64_t>& times_us() const { return times_us_; }
  // Returns the idle intervals, which are drawn compressed.
  std::vector<Span> IdleSpans() const;

 private:
  std::vector<int64_t> times_us_;  // sorted
  std::vector<double> x_positions_;
};

// Returns, for example, "900.0 ms" or "104.02 ms".
std::string FormatMillis(int64_t us);

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_TIME_SCALE_H_
