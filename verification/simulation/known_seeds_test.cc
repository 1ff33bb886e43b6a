// Pins the outcomes of seeds that reach a limit of the design, or a rare case of the simulator.
//
// If a seed of a limit passes, either the limit is gone or the seed no longer reaches it. In the
// first case, remove the limit from its page in docs/internals. In the second, find another seed.
#include <cstdint>
#include <optional>
#include <string>

#include "common/base/concat.h"
#include "gtest/gtest.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {
namespace {

std::string OutcomeOfSeed(uint64_t seed, std::optional<bool> serve_options = std::nullopt,
                          int operations_per_second = Settings().operations_per_second) {
  const RunResult result = Simulate({.seed = seed,
                                     .sim_seconds = 3,
                                     .operations_per_second = operations_per_second,
                                     .serve_options = serve_options});
  if (result.violation) return Concat(result.violation->check, ": ", result.violation->text);
  return result.runs_without_quorum > 0 ? "no quorum is left" : "passes";
}

// consensus.md, "Levels"
TEST(KnownLimit, AWriteThatNeedsAnUncommittedLevelWaitsForItsTimeout) {
  EXPECT_EQ(OutcomeOfSeed(7108983),
            R"(liveness: txn 255 of key "s0/a" by session c26 has had no answer for 6926 ms, )"
            "although a majority is healthy");
}

// consensus.md, "Disks that hang"
TEST(KnownLimit, ALeaderWhoseDiskIsMuchSlowerThanTheOthersStepsDown) {
  EXPECT_EQ(OutcomeOfSeed(7011011, /*serve_options=*/false, /*operations_per_second=*/80),
            "steady leader: n1 loses its leadership 31284 ms after a healthy cluster became slow "
            "(round trips of 367 ms, syncs of 1000 ms, 0 bytes a second)");
}

// consensus.md, "Bootstrap"
TEST(KnownLimit, AFounderThatHasHeardOfALostClusterBootstrapsNoOtherOne) {
  EXPECT_EQ(OutcomeOfSeed(9200486, /*serve_options=*/std::nullopt, /*operations_per_second=*/82),
            "liveness: 12 seconds after a majority healed, n1 has acknowledged no write: "
            "no node leads");
}

TEST(Healing, ANodeThatLoadsACorruptSnapshotIsReplacedInTheMajority) {
  EXPECT_EQ(OutcomeOfSeed(76000047), "passes");
}

}  // namespace
}  // namespace tidemark::simulation
