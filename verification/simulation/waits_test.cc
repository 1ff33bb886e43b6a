// Checks the guarantees to readers in virtual time, so that the speed of the machine does not
// matter.
#include "verification/simulation/waits.h"

#include "gtest/gtest.h"

namespace tidemark::simulation {
namespace {

TEST(Waits, WithATokenHardlyAnybodyWaits) {
  const WaitStats waits = MeasureWaits({.read_count = 1'000});
  EXPECT_EQ(waits.Quantile(500), 0);
  EXPECT_LE(waits.Quantile(990), 3);
  EXPECT_GT(waits.served_by_proof, 100);
}

TEST(Waits, WhatIsSwitchedOffIsNotUsed) {
  const WaitStats waits =
      MeasureWaits({.read_count = 300, .proved_reads = false, .request_catch_up = false});
  EXPECT_EQ(waits.served_by_proof, 0);
  EXPECT_GT(waits.served_after_wait + waits.served_by_leader, 30);
}

TEST(Waits, ABareIndexIsPulledInARoundTrip) {
  const WaitStats waits = MeasureWaits({.read_count = 300, .uses_tokens = false});
  EXPECT_EQ(waits.served_by_proof, 0);
  EXPECT_LE(waits.Quantile(1000), 3);
}

}  // namespace
}  // namespace tidemark::simulation
