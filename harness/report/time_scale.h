// Maps a run's times to x positions: short intervals are widened, and idle time is compressed.
// scale.js does the same for the HTML page, taking hidden events into account.
#ifndef TIDEMARK_HARNESS_REPORT_TIME_SCALE_H_
#define TIDEMARK_HARNESS_REPORT_TIME_SCALE_H_

#include <cstdint>
#include <string>
#include <vector>

namespace tidemark::report {

class Timeline {
 public:
  struct Span {
    int64_t from_us = 0;
    int64_t to_us = 0;
    double min = 0;  // the minimum width, roughly in pixels
  };

  // `moments` are the event times, and must not be empty. The ends of `spans` are added to them.
  Timeline(std::vector<int64_t> moments, const std::vector<Span>& spans);

  // Returns the x position of time `us`, roughly in pixels, clamped to [0, width()].
  double Place(int64_t us) const;
  double width() const { return places_.back(); }
  const std::vector<int64_t>& moments() const { return moments_; }
  // Returns the idle intervals, which are drawn compressed.
  std::vector<Span> Folds() const;

 private:
  std::vector<int64_t> moments_;  // sorted
  std::vector<double> places_;
};

// Returns, for example, "900.0 ms" or "104.02 ms".
std::string MillisText(int64_t us);

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_TIME_SCALE_H_
