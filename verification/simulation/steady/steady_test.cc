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

  Scheduler agenda_;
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
  EXPECT_EQ(wire_.carried_bytes(), 2'000'000);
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
  scenario.key_count = 1;
  scenario.written_value_bytes = 2 * scenario.bytes_per_second / scenario.writes_per_second;
  const ScenarioResult outcome = steady::RunScenario(scenario, 13);
  ASSERT_TRUE(outcome.violation);
  EXPECT_EQ(outcome.violation->check, "steady load");
}

std::string FailedCheck(const Scenario& scenario) {
  const ScenarioResult outcome = steady::RunScenario(scenario, 1);
  return outcome.violation ? outcome.violation->check : "";
}

// A follower catches up with an import while one application reads.
Scenario ImportWith(const Application& application) {
  Scenario scenario = DrawScenario(0);
  scenario.mix->backlog = WorkloadMix::Backlog::kImport;
  scenario.mix->applications = {application};
  return scenario;
}

TEST(SteadyLoad, FailsIfNobodyReads) {
  Scenario scenario = DrawScenario(13);
  for (ProcessPlan& process : scenario.processes) process.has_readers = false;
  EXPECT_EQ(FailedCheck(scenario), kNothingToCheck);
}

TEST(MixedLoad, AnApplicationThatRarelyReadsIsJudgedUnlessThereIsNoBacklog) {
  for (const auto option : {Application::ReadOption::kToken, Application::ReadOption::kWait}) {
    Scenario scenario =
        ImportWith({.name = "rare", .option = option, .interval = Duration::Millis(86'400'000)});
    EXPECT_EQ(FailedCheck(scenario), "");
    scenario.mix->imported_value_count = 0;
    EXPECT_EQ(FailedCheck(scenario), kNothingToCheck);
  }
}

TEST(MixedLoad, FailsIfAnApplicationGetsOnlyAFewOfTheReadsThatItIsOwed) {
  Scenario scenario = ImportWith({.name = "heavy",
                                  .value_bytes = 50'000,
                                  .interval = Duration::Millis(20),
                                  .overloads_link = true});
  EXPECT_EQ(FailedCheck(scenario), "");
  // Only the checks use this figure. They now take the link for a hundred times as fast.
  scenario.mix->writes_percent = -10'000;
  EXPECT_EQ(FailedCheck(scenario), "no class is shut out");
}

// Each of these seeds produces a rare situation in the region far from the leader. A hub is a
// replica that feeds other replicas, which are called sidecars.
class SteadySeed : public ::testing::TestWithParam<uint64_t> {};
INSTANTIATE_TEST_SUITE_P(
    RareSituations, SteadySeed,
    ::testing::Values(
        // Sidecar replicas switch to another upstream while their hub is catching up.
        300695,
        // A reply that confirms the freshness of the data is delayed by a large answer.
        800162,
        // A follower lags, and its watchers can no longer resume where they stopped.
        800265,
        // A replica's first request to its fallback upstream is delayed by bulk data.
        1100095,
        // Sidecar replicas retry their fallback upstream while their hub loads its data.
        1100119,
        // After a replica restarts, its watchers fetch the changes that they missed.
        1100195,
        // The hub is cut off, so its sidecar replicas measure a write rate of zero.
        1102367,
        // The link is barely fast enough to replicate to a hub and three sidecars.
        1104183,
        // Writes use most of the link's bandwidth during a long catch-up.
        1105955,
        // The watchers' traffic makes the far region fall behind again and again.
        1200299,
        // A hub replica falls behind during a bulk import.
        1401247,
        // Sidecar replicas with pending reads switch back to a hub that is still loading.
        1500943,
        // Watchers fetch pages of changes before the backlog on the link is detected.
        1700507,
        // A restarted replica takes a large value for one of the small ones that overload the link.
        32000741,
        // A restarted replica underestimates heavy writes, while its readers overload the link.
        77000405,
        // A restarted replica has both throttled and unthrottled readers.
        74000404,
        // After a hub's restart, the feeds of the hub and its sidecars just fill the link.
        77000079, 92008919));

TEST_P(SteadySeed, ARandomScenarioViolatesNoInvariant) {
  const ScenarioResult outcome = steady::RunScenario(DrawScenario(GetParam()), GetParam());
  EXPECT_FALSE(outcome.violation) << outcome.violation->text;
}

TEST(SteadyLoad, ASeedAlwaysGivesTheSameRun) {
  for (const uint64_t seed : {0, 8, 15}) {
    std::string first;
    std::string second;
    steady::RunScenario(DrawScenario(seed), seed, &first);
    steady::RunScenario(DrawScenario(seed), seed, &second);
    EXPECT_NE(first.find(IsMixed(seed) ? "has caught up" : "the fault ends"), std::string::npos);
    EXPECT_EQ(first, second);
  }
}

}  // namespace
}  // namespace tidemark::simulation::steady
