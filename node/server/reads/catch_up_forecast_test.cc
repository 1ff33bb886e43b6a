#include "node/server/reads/catch_up_forecast.h"

#include "gtest/gtest.h"

namespace tidemark::server {
namespace {

Time AtMs(int64_t ms) { return Time{ms * 1000}; }
Index I(uint64_t index) { return Index(index); }

TEST(CatchUpForecast, RecommendsWaitingWithoutMeasurements) {
  const CatchUpForecast forecast;
  const WaitPrediction prediction = forecast.Predict(I(1), I(1000));
  EXPECT_FALSE(prediction.wait_time);
  EXPECT_FALSE(prediction.redirect_time);
  EXPECT_TRUE(prediction.is_waiting_faster());
}

TEST(CatchUpForecast, EntryInFlightTakesHalfARoundTrip) {
  CatchUpForecast forecast;
  forecast.RecordRoundTrip(Duration::Millis(4));
  const WaitPrediction prediction = forecast.Predict(I(9), I(10));
  EXPECT_EQ(prediction.wait_time, Duration::Millis(2));
  EXPECT_EQ(prediction.redirect_time, Duration::Millis(4));
  EXPECT_TRUE(prediction.is_waiting_faster());
}

TEST(CatchUpForecast, RecommendsRedirectingWhenFarBehind) {
  CatchUpForecast forecast;
  forecast.RecordRoundTrip(Duration::Millis(4));
  forecast.RecordLeaderCommit(I(10'000));
  forecast.OnAppliedIndexAdvanced(AtMs(0), I(100));
  forecast.OnAppliedIndexAdvanced(AtMs(100), I(200));  // 1,000 a second
  EXPECT_EQ(forecast.entries_per_second(), 1000);
  EXPECT_TRUE(forecast.Predict(I(200), I(202)).is_waiting_faster());
  EXPECT_FALSE(forecast.Predict(I(200), I(203)).is_waiting_faster());
  EXPECT_EQ(forecast.Predict(I(200), I(1201)).wait_time, Duration::Millis(1002));
}

TEST(CatchUpForecast, AnIdleNodeIsNotASlowOne) {
  CatchUpForecast forecast;
  forecast.RecordRoundTrip(Duration::Millis(4));
  for (int i = 1; i < 10; ++i) {
    forecast.RecordLeaderCommit(I(static_cast<uint64_t>(i)));
    forecast.OnAppliedIndexAdvanced(AtMs(i * 1000), I(static_cast<uint64_t>(i)));
  }
  EXPECT_FALSE(forecast.entries_per_second());
}

TEST(CatchUpForecast, SimultaneousStepsAreOneSample) {
  CatchUpForecast forecast;
  forecast.RecordLeaderCommit(I(1000));
  forecast.OnAppliedIndexAdvanced(AtMs(0), I(100));
  forecast.OnAppliedIndexAdvanced(AtMs(0), I(200));
  forecast.OnAppliedIndexAdvanced(AtMs(100), I(300));
  EXPECT_EQ(forecast.entries_per_second(), 2000);
}

TEST(CatchUpForecast, SmoothsTheRoundTripAndResetsItForANewLeader) {
  CatchUpForecast forecast;
  forecast.RecordRoundTrip(Duration::Millis(8));
  forecast.RecordRoundTrip(Duration::Millis(16));
  EXPECT_EQ(forecast.round_trip(), Duration::Millis(9));
  forecast.OnLeaderChanged();
  EXPECT_FALSE(forecast.round_trip());
}

// A made-up index must not cause an overflow.
TEST(CatchUpForecast, HugeIndexPredictsALongWait) {
  CatchUpForecast forecast;
  forecast.RecordRoundTrip(Duration::Millis(4));
  forecast.RecordLeaderCommit(I(10));
  forecast.OnAppliedIndexAdvanced(AtMs(0), I(1));
  forecast.OnAppliedIndexAdvanced(AtMs(100'000), I(2));
  EXPECT_EQ(forecast.entries_per_second(), 1);
  EXPECT_FALSE(forecast.Predict(I(2), I((uint64_t{1} << 53) - 1)).is_waiting_faster());
}

}  // namespace
}  // namespace tidemark::server
