// Gives each moment of a run its place in an image: short steps are widened, and idle time is
// folded. scale.js does the same for the page, where it depends on what the reader hides.
#ifndef TIDEMARK_HARNESS_REPORT_TIMELINE_H_
#define TIDEMARK_HARNESS_REPORT_TIMELINE_H_

#include <cstdint>
#include <string>
#include <vector>

namespace tidemark::report {

class Timeline {
 public:
  struct Span {
    int64_t from_us = 0;
    int64_t to_us = 0;
    double min = 0;  // how wide it should be
  };

  // `moments` must not be empty. The ends of `spans` are moments too.
  Timeline(std::vector<int64_t> moments, const std::vector<Span>& spans);

  // In about pixels, from 0 to width(). Times outside the run are at its ends.
  double Place(int64_t us) const;
  double width() const { return places_.back(); }
  const std::vector<int64_t>& moments() const { return moments_; }
  // Returns the long steps, in which nothing happens.
  std::vector<Span> Folds() const;

 private:
  std::vector<int64_t> moments_;  // sorted
  std::vector<double> places_;
};

// Returns, for example, "900.0 ms" or "104.02 ms".
std::string MillisText(int64_t us);

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_TIMELINE_H_
