#include "harness/report/time_scale.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <numeric>
#include <utility>

#include "common/base/concat.h"

namespace tidemark::report {
namespace {

constexpr int64_t kIdleUs = 20'000;
constexpr double kFoldWidth = 44;

double WidthOfStep(int64_t us) {
  return us >= kIdleUs ? kFoldWidth : 3 + 13 * std::log10(1 + static_cast<double>(us) / 100);
}

size_t FirstFrom(const std::vector<int64_t>& sorted, int64_t value) {
  return static_cast<size_t>(std::lower_bound(sorted.begin(), sorted.end(), value) -
                             sorted.begin());
}

}  // namespace

Timeline::Timeline(std::vector<int64_t> moments, const std::vector<Span>& spans)
    : moments_(std::move(moments)) {
  for (const Span& span : spans) moments_.insert(moments_.end(), {span.from_us, span.to_us});
  std::sort(moments_.begin(), moments_.end());
  moments_.erase(std::unique(moments_.begin(), moments_.end()), moments_.end());
  // Until the prefix sum below, places_[i] holds the width of the interval that ends at
  // moments_[i].
  places_.resize(moments_.size());
  for (size_t i = 1; i < moments_.size(); ++i) {
    places_[i] = WidthOfStep(moments_[i] - moments_[i - 1]);
  }
  for (const Span& span : spans) {
    const size_t first = FirstFrom(moments_, span.from_us) + 1;
    const size_t last = FirstFrom(moments_, span.to_us);
    double width = 0;
    for (size_t i = first; i <= last && width < span.min; ++i) width += places_[i];
    for (size_t i = first; i <= last && width < span.min; ++i) places_[i] *= span.min / width;
  }
  std::partial_sum(places_.begin(), places_.end(), places_.begin());
}

double Timeline::Place(int64_t us) const {
  const size_t next = FirstFrom(moments_, us);
  if (next == 0) return 0;
  if (next == moments_.size()) return width();
  const double part = static_cast<double>(us - moments_[next - 1]) /
                      static_cast<double>(moments_[next] - moments_[next - 1]);
  return std::lerp(places_[next - 1], places_[next], part);
}

std::vector<Timeline::Span> Timeline::Folds() const {
  std::vector<Span> folds;
  for (size_t i = 1; i < moments_.size(); ++i) {
    if (moments_[i] - moments_[i - 1] >= kIdleUs) folds.push_back({moments_[i - 1], moments_[i]});
  }
  return folds;
}

std::string MillisText(int64_t us) {
  std::string fraction = Concat(1000 + us % 1000).substr(1);
  while (fraction.size() > 1 && fraction.ends_with('0')) fraction.pop_back();
  return Concat(us / 1000, ".", fraction, " ms");
}

}  // namespace tidemark::report
