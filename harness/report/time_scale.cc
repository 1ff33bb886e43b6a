#include "harness/report/time_scale.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <numeric>
#include <utility>

#include "common/base/concat.h"

namespace tidemark::report {
namespace {

constexpr int64_t kMinIdleUs = 20'000;
constexpr double kIdleSpanWidth = 44;

double WidthOfStep(int64_t us) {
  return us >= kMinIdleUs ? kIdleSpanWidth : 3 + 13 * std::log10(1 + static_cast<double>(us) / 100);
}

size_t LowerBoundIndex(const std::vector<int64_t>& sorted, int64_t value) {
  return static_cast<size_t>(std::ranges::lower_bound(sorted, value) - sorted.begin());
}

}  // namespace

TimeScale::TimeScale(std::vector<int64_t> event_times_us, const std::vector<Span>& spans)
    : times_us_(std::move(event_times_us)) {
  for (const Span& span : spans) times_us_.insert(times_us_.end(), {span.from_us, span.to_us});
  std::ranges::sort(times_us_);
  times_us_.erase(std::ranges::unique(times_us_).begin(), times_us_.end());
  // Until the prefix sum below, x_positions_[i] holds the width of the interval that ends at
  // times_us_[i].
  x_positions_.resize(times_us_.size());
  for (size_t i = 1; i < times_us_.size(); ++i) {
    x_positions_[i] = WidthOfStep(times_us_[i] - times_us_[i - 1]);
  }
  for (const Span& span : spans) {
    const size_t first = LowerBoundIndex(times_us_, span.from_us) + 1;
    const size_t last = LowerBoundIndex(times_us_, span.to_us);
    double width = 0;
    for (size_t i = first; i <= last && width < span.min_width; ++i) width += x_positions_[i];
    for (size_t i = first; i <= last && width < span.min_width; ++i) {
      x_positions_[i] *= span.min_width / width;
    }
  }
  std::partial_sum(x_positions_.begin(), x_positions_.end(), x_positions_.begin());
}

double TimeScale::XOf(int64_t us) const {
  const size_t next_index = LowerBoundIndex(times_us_, us);
  if (next_index == 0) return 0;
  if (next_index == times_us_.size()) return width();
  const double fraction = static_cast<double>(us - times_us_[next_index - 1]) /
                          static_cast<double>(times_us_[next_index] - times_us_[next_index - 1]);
  return std::lerp(x_positions_[next_index - 1], x_positions_[next_index], fraction);
}

std::vector<TimeScale::Span> TimeScale::IdleSpans() const {
  std::vector<Span> idle_spans;
  for (size_t i = 1; i < times_us_.size(); ++i) {
    if (times_us_[i] - times_us_[i - 1] >= kMinIdleUs) {
      idle_spans.push_back({times_us_[i - 1], times_us_[i]});
    }
  }
  return idle_spans;
}

std::string FormatMillis(int64_t us) {
  std::string fraction = Concat(1000 + us % 1000).substr(1);
  while (fraction.size() > 1 && fraction.ends_with('0')) fraction.pop_back();
  return Concat(us / 1000, ".", fraction, " ms");
}

}  // namespace tidemark::report
