#include "node/server/reads/catch_up_forecast.h"

#include "gtest/gtest.h"

namespace tidemark::server {
namespace {

Time AtMs(int64_t ms) { return Time{ms * 1000}; }
Index I(uint64_t index) { return Index(index); }

TEST(CatchUpForecast, RecommendsWaitingWithoutMeasurements) {
  const CatchUpForecast forecast;
  const Prediction prediction = forecast.Predict(I(1), I(1000));
  EXPECT_FALSE(prediction.wait);
  EXPECT_FALSE(prediction.redirect);
  EXPECT_TRUE(prediction.waiting_helps());
}

TEST(CatchUpForecast, EntryInFlightTakesHalfARoundTrip) {
  CatchUpForecast forecast;
  forecast.RoundTrip(Duration::Millis(4));
  const Prediction prediction = forecast.Predict(I(9), I(10));
  EXPECT_EQ(prediction.wait, Duration::Millis(2));
  EXPECT_EQ(prediction.redirect, Duration::Millis(4));
  EXPECT_TRUE(prediction.waiting_helps());
}

TEST(CatchUpForecast, RecommendsRedirectingWhenFarBehind) {
  CatchUpForecast forecast;
  forecast.RoundTrip(Duration::Millis(4));
  forecast.NoteLeaderCommit(I(10'000));
  forecast.Advanced(AtMs(0), I(100));
  forecast.Advanced(AtMs(100), I(200));  // 1,000 a second
  EXPECT_EQ(forecast.entries_per_second(), 1000);
  EXPECT_TRUE(forecast.Predict(I(200), I(202)).waiting_helps());
  EXPECT_FALSE(forecast.Predict(I(200), I(203)).waiting_helps());
  EXPECT_EQ(forecast.Predict(I(200), I(1201)).wait, Duration::Millis(1002));
}

TEST(CatchUpForecast, AnIdleNodeIsNotASlowOne) {
  CatchUpForecast forecast;
  forecast.RoundTrip(Duration::Millis(4));
  for (int i = 1; i < 10; ++i) {
    forecast.NoteLeaderCommit(I(static_cast<uint64_t>(i)));
    forecast.Advanced(AtMs(i * 1000), I(static_cast<uint64_t>(i)));
  }
  EXPECT_FALSE(forecast.entries_per_second());
}

TEST(CatchUpForecast, SimultaneousStepsAreOneSample) {
  CatchUpForecast forecast;
  forecast.NoteLeaderCommit(I(1000));
  forecast.Advanced(AtMs(0), I(100));
  forecast.Advanced(AtMs(0), I(200));
  forecast.Advanced(AtMs(100), I(300));
  EXPECT_EQ(forecast.entries_per_second(), 2000);
}

TEST(CatchUpForecast, SmoothsTheRoundTripAndResetsItForANewLeader) {
  CatchUpForecast forecast;
  forecast.RoundTrip(Duration::Millis(8));
  forecast.RoundTrip(Duration::Millis(16));
  EXPECT_EQ(forecast.round_trip(), Duration::Millis(9));
  forecast.LeaderChanged();
  EXPECT_FALSE(forecast.round_trip());
}

// A made-up index must not cause an overflow.
TEST(CatchUpForecast, HugeIndexPredictsALongWait) {
  CatchUpForecast forecast;
  forecast.RoundTrip(Duration::Millis(4));
  forecast.NoteLeaderCommit(I(10));
  forecast.Advanced(AtMs(0), I(1));
  forecast.Advanced(AtMs(100'000), I(2));
  EXPECT_EQ(forecast.entries_per_second(), 1);
  EXPECT_FALSE(forecast.Predict(I(2), I((uint64_t{1} << 53) - 1)).waiting_helps());
}

}  // namespace
}  // namespace tidemark::server
