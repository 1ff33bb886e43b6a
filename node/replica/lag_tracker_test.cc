#include "node/replica/lag_tracker.h"

#include <cstdint>

#include "gtest/gtest.h"

namespace tidemark::replica {
namespace {

// Simulates a replica whose data starts `age_ms` out of date. Each second adds `change_ms` to that
// age. Returns the seconds until LagTracker reports that the replica is catching up too slowly.
// Returns zero if the replica catches up or a minute passes first.
int SecondsToVerdict(LagTracker::Sample sample, int64_t age_ms, int64_t change_ms) {
  LagTracker lag;
  for (int second = 1; second <= 60 && age_ms > 0; ++second, age_ms += change_ms) {
    sample.age = Duration::Millis(age_ms);
    lag.AddLaggingSample(sample);
    if (lag.stalled_seconds() > 0) return second;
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
  EXPECT_EQ(SecondsToVerdict({.is_upstream_lagging = true}, 1'000, 1'000), 11);
  EXPECT_EQ(SecondsToVerdict({.is_upstream_lagging = true, .outpaces_writes = true}, 1'000, 1'000),
            31);
}

TEST(Lag, TheGracePeriodForBulkImportsResetsAfterTenSecondsWithoutLag) {
  const LagTracker::Sample import{.is_upstream_lagging = true, .outpaces_writes = true};
  for (const int fresh_seconds : {9, 10}) {
    LagTracker lag;
    for (int second = 0; second < 30; ++second) lag.AddLaggingSample(import);
    for (int second = 0; second < fresh_seconds; ++second) lag.AddFreshSample();
    lag = lag.ForNextUpstream(/*was_slow=*/false, /*is_fallback=*/false);
    for (int second = 0; second < 11; ++second) lag.AddLaggingSample(import);
    EXPECT_EQ(lag.stalled_seconds(), fresh_seconds < 10 ? 1 : 0);
  }
}

// For how many seconds the copy may be behind without progress.
int SecondsOfGrace(LagTracker lag, bool is_fallback = false) {
  int seconds = -1;
  for (; lag.stalled_seconds() == 0 && seconds < 60; ++seconds) {
    lag.AddLaggingSample({.is_fallback = is_fallback});
  }
  return seconds;
}

TEST(Lag, ASlowOrFallbackUpstreamGetsLessTimeUntilTheCopyIsFresh) {
  for (const bool is_fallback : {false, true}) {
    LagTracker lag = LagTracker().ForNextUpstream(/*was_slow=*/!is_fallback, is_fallback);
    EXPECT_EQ(SecondsOfGrace(lag, is_fallback), 3);
    lag.AddFreshSample();
    EXPECT_EQ(SecondsOfGrace(lag, is_fallback), is_fallback ? 6 : 10);
  }
}

TEST(Lag, AFreshCopyGivesASlowUpstreamNoTimeUntilThatHasKeptUp) {
  LagTracker lag;
  lag.AddFreshSample();
  EXPECT_EQ(SecondsOfGrace(lag.ForNextUpstream(/*was_slow=*/false, /*is_fallback=*/false)), 10);
  lag = lag.ForNextUpstream(/*was_slow=*/true, /*is_fallback=*/false);
  for (int second = 0; second < 10; ++second) {
    EXPECT_EQ(SecondsOfGrace(lag), 0);
    lag.AddFreshSample();
  }
  EXPECT_EQ(SecondsOfGrace(lag), 10);
}

TEST(Lag, ASlowUpstreamGetsMoreTimeOnlyIfItReducesTheLag) {
  for (const int64_t gain_ms : {0, 1'000}) {
    LagTracker lag = LagTracker().ForNextUpstream(/*was_slow=*/true, /*is_fallback=*/false);
    for (int second = 0; second < 4; ++second) {
      lag.AddLaggingSample({.age = Duration::Millis(9'000 - second * gain_ms)});
    }
    lag.AddLaggingSample({.age = Duration::Millis(9'000)});
    EXPECT_EQ(lag.stalled_seconds(), gain_ms == 0 ? 2 : 0);
  }
}

}  // namespace
}  // namespace tidemark::replica
