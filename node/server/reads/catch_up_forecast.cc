#include "node/server/reads/catch_up_forecast.h"

#include <algorithm>

#include "common/base/assert.h"

namespace tidemark::server {
namespace {

constexpr int64_t kUsPerSecond = 1'000'000;
constexpr int64_t kSmoothingDivisor = 8;

int64_t MovingAverage(int64_t average, int64_t sample) {
  return average + (sample - average) / kSmoothingDivisor;
}

}  // namespace

void CatchUpForecast::RecordRoundTrip(Duration duration) {
  TM_ASSERT(duration.us >= 0);
  round_trip_ = Duration{round_trip_ ? MovingAverage(round_trip_->us, duration.us) : duration.us};
}

void CatchUpForecast::RecordLeaderCommit(Index commit_index) {
  leader_commit_index_ = std::max(leader_commit_index_, commit_index);
}

void CatchUpForecast::OnAppliedIndexAdvanced(Time now, Index applied_index) {
  const auto [sample_time, sample_index] =
      behind_since_.value_or(ProgressSample{now, applied_index});
  TM_ASSERT(sample_time <= now && sample_index <= applied_index);
  if (now > sample_time) {
    // A recovered cluster skips so many indexes that the product could overflow.
    const auto applied_count = static_cast<int64_t>(
        std::min(applied_index.value() - sample_index.value(), uint64_t{1} << 40));
    const int64_t rate_sample = applied_count * kUsPerSecond / (now - sample_time).us;
    entries_per_second_ =
        std::max<int64_t>(1, MovingAverage(entries_per_second_.value_or(rate_sample), rate_sample));
  }
  if (!behind_since_ || now > sample_time) behind_since_ = ProgressSample{now, applied_index};
  if (applied_index >= leader_commit_index_) behind_since_.reset();
}

WaitPrediction CatchUpForecast::Predict(Index applied_index, Index min_index) const {
  TM_ASSERT(min_index > applied_index);
  if (!round_trip_) return {};
  WaitPrediction prediction{.wait_time = Duration{round_trip_->us / 2},
                            .redirect_time = round_trip_};
  if (entries_per_second_) {
    // The first missing entry arrives after half a round trip, and the rest at the measured rate.
    const uint64_t missing_count = min_index.value() - applied_index.value() - 1;
    const auto later_entries = static_cast<int64_t>(std::min(missing_count, uint64_t{1} << 40));
    prediction.wait_time->us += later_entries * kUsPerSecond / *entries_per_second_;
  }
  return prediction;
}

}  // namespace tidemark::server
