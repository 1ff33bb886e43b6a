// Checks the guarantees to readers in virtual time, so that the speed of the machine does not
// matter.
#include "verification/simulation/waits.h"

#include "gtest/gtest.h"

namespace tidemark::simulation {
namespace {

TEST(Waits, WithATokenHardlyAnybodyWaits) {
  const Waits waits = MeasureWaits({.reads = 1'000});
  EXPECT_EQ(waits.Quantile(500), 0);
  EXPECT_LE(waits.Quantile(990), 3);
  EXPECT_GT(waits.proved, 100);
}

TEST(Waits, WhatIsSwitchedOffIsNotUsed) {
  const Waits waits =
      MeasureWaits({.reads = 300, .proved_reads = false, .request_catch_up = false});
  EXPECT_EQ(waits.proved, 0);
  EXPECT_GT(waits.waited + waits.redirected, 30);
}

TEST(Waits, ABareIndexIsPulledInARoundTrip) {
  const Waits waits = MeasureWaits({.reads = 300, .tokens = false});
  EXPECT_EQ(waits.proved, 0);
  EXPECT_LE(waits.Quantile(1000), 3);
}

}  // namespace
}  // namespace tidemark::simulation
