#include <cstdint>
#include <string>

#include "gtest/gtest.h"
#include "verification/simulation/steady/steady_run.h"
#include "verification/simulation/steady/wire.h"

namespace tidemark::simulation::steady {
namespace {

class SharedWire : public ::testing::Test {
 protected:
  // Sends what takes a second if the stream has the wire to itself.
  void Send(int64_t* arrived_ms, Duration stall = {}) {
    Stream* const stream = wire_.NewStream();
    stream->Stall(stall);
    stream->Send("bytes", 1'000'000,
                 [this, arrived_ms] { *arrived_ms = agenda_.now().us / 1'000; });
  }

  Agenda agenda_;
  Wire wire_{&agenda_, Duration::Millis(40), 1'000'000};
  int64_t first_ms_ = 0;
  int64_t second_ms_ = 0;
};

TEST_F(SharedWire, GivesBusyStreamsEqualShares) {
  Send(&first_ms_);
  Send(&second_ms_);
  agenda_.RunFor(Duration::Millis(5'000));
  EXPECT_GT(first_ms_, 2'030);
  EXPECT_EQ(second_ms_, 2'040);
  EXPECT_EQ(wire_.carried(), 2'000'000);
}

TEST_F(SharedWire, GivesTheShareOfAStalledStreamToTheOthers) {
  Send(&first_ms_, Duration::Millis(3'000));
  Send(&second_ms_);
  agenda_.RunFor(Duration::Millis(5'000));
  EXPECT_EQ(first_ms_, 4'040);
  EXPECT_EQ(second_ms_, 1'040);
}

TEST(SteadyLoad, FailsIfItDoesNotFitIntoTheLink) {
  Scenario scenario = DrawScenario(13);
  scenario.keys = 1;
  scenario.written_bytes = 2 * scenario.bytes_per_second / scenario.writes_per_second;
  const Outcome outcome = steady::Run(scenario, 13);
  ASSERT_TRUE(outcome.violation);
  EXPECT_EQ(outcome.violation->check, "steady load");
}

// Seeds that reach rare situations in the far region. Each comment names the situation.
class SteadySeed : public ::testing::TestWithParam<uint64_t> {};
INSTANTIATE_TEST_SUITE_P(
    RareSituations, SteadySeed,
    ::testing::Values(300695,     // sidecars switch away from a hub that is catching up
                      800162,     // the reply to a freshness check waits behind a large answer
                      800265,     // watchers lose their place in the changes at a lagging follower
                      1100095,    // the first round trip to a fallback upstream waits behind pages
                      1100119,    // sidecars retry their fallback upstream while the hub loads data
                      1100195,    // watchers fetch what they have missed during a replica's restart
                      1102367,    // sidecars measure no writes because their hub is cut off
                      1104183,    // the feeds of three sidecars and their hub barely fit the link
                      1105955,    // writes take most of the link during a long catch-up
                      1200299,    // watchers cause one backlog after another
                      1401247,    // a hub lags while it receives an import
                      1500943,    // sidecars with waiting reads return to a hub that is loading
                      1700507));  // watchers fetch pages before the backlog is noticed

TEST_P(SteadySeed, ARandomScenarioViolatesNoInvariant) {
  const Outcome outcome = steady::Run(DrawScenario(GetParam()), GetParam());
  EXPECT_FALSE(outcome.violation) << outcome.violation->text;
}

TEST(SteadyLoad, ASeedAlwaysGivesTheSameRun) {
  for (const uint64_t seed : {0, 8, 15}) {
    std::string first;
    std::string second;
    steady::Run(DrawScenario(seed), seed, &first);
    steady::Run(DrawScenario(seed), seed, &second);
    EXPECT_NE(first.find(IsMixed(seed) ? "has caught up" : "the fault ends"), std::string::npos);
    EXPECT_EQ(first, second);
  }
}

}  // namespace
}  // namespace tidemark::simulation::steady
