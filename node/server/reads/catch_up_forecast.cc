#include "node/server/reads/catch_up_forecast.h"

#include <algorithm>

#include "common/base/assert.h"

namespace tidemark::server {
namespace {

constexpr int64_t kSecondUs = 1'000'000;
constexpr int64_t kWeight = 8;

int64_t Smoothed(int64_t before, int64_t sample) { return before + (sample - before) / kWeight; }

}  // namespace

void CatchUpForecast::RoundTrip(Duration took) {
  TM_ASSERT(took.us >= 0);
  round_trip_ = Duration{round_trip_ ? Smoothed(round_trip_->us, took.us) : took.us};
}

void CatchUpForecast::NoteLeaderCommit(Index committed) {
  reported_ = std::max(reported_, committed);
}

void CatchUpForecast::Advanced(Time now, Index applied) {
  const auto [since, applied_then] = behind_since_.value_or(Mark{now, applied});
  TM_ASSERT(since <= now && applied_then <= applied);
  if (now > since) {
    // A recovered cluster skips so many indexes that the product could overflow.
    const auto entries =
        static_cast<int64_t>(std::min(applied.value() - applied_then.value(), uint64_t{1} << 40));
    const int64_t sample = entries * kSecondUs / (now - since).us;
    entries_per_second_ =
        std::max<int64_t>(1, Smoothed(entries_per_second_.value_or(sample), sample));
  }
  if (!behind_since_ || now > since) behind_since_ = Mark{now, applied};
  if (applied >= reported_) behind_since_.reset();
}

Prediction CatchUpForecast::Predict(Index applied, Index need) const {
  TM_ASSERT(need > applied);
  if (!round_trip_) return {};
  Prediction prediction{.wait = Duration{round_trip_->us / 2}, .redirect = round_trip_};
  if (entries_per_second_) {
    // The first missing entry arrives after half a round trip, and the rest at the measured rate.
    const uint64_t missing = need.value() - applied.value() - 1;
    const auto behind_it = static_cast<int64_t>(std::min(missing, uint64_t{1} << 40));
    prediction.wait->us += behind_it * kSecondUs / *entries_per_second_;
  }
  return prediction;
}

}  // namespace tidemark::server
