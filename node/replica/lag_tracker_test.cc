#include "node/replica/lag_tracker.h"

#include <cstdint>

#include "gtest/gtest.h"

namespace tidemark::replica {
namespace {

// Simulates a replica whose data starts `age_ms` out of date. Each second adds `change_ms` to that
// age. Returns the seconds until Lag reports that the replica is catching up too slowly. Returns
// zero if the replica catches up or a minute passes first.
int SecondsToVerdict(Lag::Sample sample, int64_t age_ms, int64_t change_ms) {
  Lag lag;
  for (int second = 1; second <= 60 && age_ms > 0; ++second, age_ms += change_ms) {
    sample.age = Duration::Millis(age_ms);
    lag.AddBehind(sample);
    if (lag.lasting_seconds() > 0) return second;
  }
  return 0;
}

TEST(Lag, AReplicaMustCatchUpFasterOnABackupUpstreamThanOnThePreferredOne) {
  EXPECT_EQ(SecondsToVerdict({}, 7'000, -120), 0);
  EXPECT_EQ(SecondsToVerdict({.is_fallback = true}, 7'000, -120), 7);
}

TEST(Lag, AReplicaStaysOnABackupUpstreamWhileALongBacklogShrinks) {
  EXPECT_EQ(SecondsToVerdict({.is_fallback = true}, 25'000, -400), 0);
}

TEST(Lag, AReplicaToleratesUpstreamLagForThirtySecondsDuringABulkImport) {
  EXPECT_EQ(SecondsToVerdict({.upstream_lags = true}, 1'000, 1'000), 11);
  EXPECT_EQ(SecondsToVerdict({.upstream_lags = true, .outpaces_writes = true}, 1'000, 1'000), 31);
}

TEST(Lag, TheGracePeriodForBulkImportsResetsAfterTenSecondsWithoutLag) {
  const Lag::Sample import{.upstream_lags = true, .outpaces_writes = true};
  for (const int fresh_seconds : {9, 10}) {
    Lag lag;
    for (int second = 0; second < 30; ++second) lag.AddBehind(import);
    for (int second = 0; second < fresh_seconds; ++second) lag.AddFresh();
    lag = lag.ForNextFeed(/*was_slow=*/false, /*is_fallback=*/false);
    for (int second = 0; second < 11; ++second) lag.AddBehind(import);
    EXPECT_EQ(lag.lasting_seconds(), fresh_seconds < 10 ? 1 : 0);
  }
}

// For how many seconds the copy may be behind without progress.
int SecondsOfGrace(Lag lag, bool is_fallback = false) {
  int seconds = -1;
  for (; lag.lasting_seconds() == 0 && seconds < 60; ++seconds)
    lag.AddBehind({.is_fallback = is_fallback});
  return seconds;
}

TEST(Lag, ASlowOrFallbackUpstreamGetsLessTimeUntilTheCopyIsFresh) {
  for (const bool is_fallback : {false, true}) {
    Lag lag = Lag().ForNextFeed(/*was_slow=*/!is_fallback, is_fallback);
    EXPECT_EQ(SecondsOfGrace(lag, is_fallback), 3);
    lag.AddFresh();
    EXPECT_EQ(SecondsOfGrace(lag, is_fallback), is_fallback ? 6 : 10);
  }
}

TEST(Lag, AFreshCopyGivesASlowUpstreamNoTimeUntilThatHasKeptUp) {
  Lag lag;
  lag.AddFresh();
  EXPECT_EQ(SecondsOfGrace(lag.ForNextFeed(/*was_slow=*/false, /*is_fallback=*/false)), 10);
  lag = lag.ForNextFeed(/*was_slow=*/true, /*is_fallback=*/false);
  for (int second = 0; second < 10; ++second) {
    EXPECT_EQ(SecondsOfGrace(lag), 0);
    lag.AddFresh();
  }
  EXPECT_EQ(SecondsOfGrace(lag), 10);
}

TEST(Lag, ASlowUpstreamGetsMoreTimeOnlyIfItReducesTheLag) {
  for (const int64_t gain_ms : {0, 1'000}) {
    Lag lag = Lag().ForNextFeed(/*was_slow=*/true, /*is_fallback=*/false);
    for (int second = 0; second < 4; ++second)
      lag.AddBehind({.age = Duration::Millis(9'000 - second * gain_ms)});
    lag.AddBehind({.age = Duration::Millis(9'000)});
    EXPECT_EQ(lag.lasting_seconds(), gain_ms == 0 ? 2 : 0);
  }
}

}  // namespace
}  // namespace tidemark::replica
