#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "harness/check/testing/history_builder.h"
#include "verification/simulation/campaign/coverage_points.h"
#include "verification/simulation/campaign/coverage_report.h"
#include "verification/simulation/campaign/isolated.h"
#include "verification/simulation/campaign/minimise.h"
#include "verification/simulation/campaign/ranges.h"
#include "verification/simulation/campaign/repeat.h"
#include "verification/simulation/campaign/reseeds.h"
#include "verification/simulation/campaign/result_line.h"
#include "verification/simulation/faults/fault_names.h"

namespace tidemark::simulation {
namespace {

TEST(Ranges, AreReadAsTheyAreWritten) {
  for (const char* text : {"", "0", "3", "0-2", "1-3,5,7-8"}) {
    ASSERT_TRUE(ParseRanges(text).ok()) << text;
    EXPECT_EQ(FormatRanges(*ParseRanges(text)), text);
  }
  for (const char* text : {"a", "3-", "-", "5-3", "1,,2", "1-2-3", "99999999"}) {
    EXPECT_FALSE(ParseRanges(text).ok()) << text;
  }
}

TEST(FaultNames, AreReadAsTheyAreWritten) {
  EXPECT_EQ(*ParseFaults("all"), kAllFaults);
  EXPECT_EQ(*ParseFaults("none"), kNoFaults);
  EXPECT_EQ(*ParseFaults("crash,wipe"), kCrash | kWipe);
  EXPECT_EQ(*ParseFaults("all,-wipe"), kAllFaults & ~kWipe);
  EXPECT_EQ(FormatFaults(kCrash | kWipe), "crash,wipe");
  EXPECT_EQ(*ParseFaults(FormatFaults(kAllFaults & ~kMessageLoss)), kAllFaults & ~kMessageLoss);
  EXPECT_FALSE(ParseFaults("fire").ok());
}

TEST(ResultLine, IsReadAsItIsWritten) {
  RunResult result;
  result.trace_hash = 0xfedcba9876543210u;
  result.ended_at_us = 77;
  result.clients.session_reads = 5;
  result.violation = check::Violation{"a check", "a text\twith a tab\nand a line"};
  result.reseeds = {{5, 6}, {7, 8}};
  result.coverage.coverage_points.set(3);
  result.coverage.steps.set(kStepKindCount - 1);
  result.coverage.replies.set(0);
  RunResult read;
  ASSERT_TRUE(ParseResultLine(FormatResultLine(result), &read));
  EXPECT_EQ(read.trace_hash, result.trace_hash);
  EXPECT_EQ(read.ended_at_us, 77);
  EXPECT_EQ(read.reseeds, result.reseeds);
  EXPECT_EQ(read.coverage, result.coverage);
  EXPECT_EQ(read.clients.session_reads, 5u);
  ASSERT_TRUE(read.violation);
  EXPECT_EQ(read.violation->text, result.violation->text);
  EXPECT_FALSE(ParseResultLine("1\t2", &read));
}

TEST(Judge, CountsWhatTheSearchCouldNotDecideApart) {
  check::HistoryBuilder build;
  for (uint32_t i = 0; i < 3; ++i) build.Write(i, std::to_string(i), {0, 100});
  build.Read(3, "0", {0, 100});
  RunResult decided;
  CheckClientHistory(build.Build(), true, 1'000'000, &decided);
  EXPECT_FALSE(decided.violation);
  EXPECT_EQ(decided.undecided_runs, 0u);
  RunResult undecided;
  CheckClientHistory(build.Build(), true, 1, &undecided);
  EXPECT_FALSE(undecided.violation) << undecided.violation->check;
  EXPECT_EQ(undecided.undecided_runs, 1u);
  RunResult read;
  ASSERT_TRUE(ParseResultLine(FormatResultLine(undecided), &read));
  AddCounts(undecided, &read);
  EXPECT_EQ(read.undecided_runs, 2u);
}

TEST(Judge, FailsWhatHasNoOrder) {
  check::HistoryBuilder build;
  build.Write(0, "1", {0, 100});
  build.Read(1, "2", {200, 300});
  RunResult result;
  CheckClientHistory(build.Build(), true, 1'000'000, &result);
  ASSERT_TRUE(result.violation);
  EXPECT_EQ(result.undecided_runs, 0u);
}

TEST(RunBatch, RunsEverySeedOnceAndTheSameAsInOneProcess) {
  SeedBatch batch;
  batch.settings.sim_seconds = 2;
  batch.first_seed = 10;
  batch.seed_count = 7;
  batch.jobs = 3;
  std::set<uint64_t> seeds;
  ASSERT_TRUE(RunBatch(batch, [&](const SeedRun& run) {
                EXPECT_TRUE(seeds.insert(run.seed).second);
                Settings settings = batch.settings;
                settings.seed = run.seed;
                EXPECT_EQ(run.result.trace_hash, Simulate(settings).trace_hash);
                return true;
              }).ok());
  EXPECT_EQ(seeds.size(), 7u);
  EXPECT_EQ(*seeds.begin(), 10u);
}

TEST(Reseeds, AreReadAsTheyAreWritten) {
  for (const char* text : {"", "5:6", "0:18446744073709551615", "5:6,5:7,9:0"}) {
    ASSERT_TRUE(ParseReseeds(text).ok()) << text;
    EXPECT_EQ(FormatReseeds(*ParseReseeds(text)), text);
  }
  for (const char* text : {"5", "5:", ":5", "5:6,", "5:6:7", "-1:5", "6:1,5:1", "a:b"}) {
    EXPECT_FALSE(ParseReseeds(text).ok()) << text;
  }
}

TEST(RunCoverage, PlacesOfStepsHaveNumbers) {
  for (size_t i = 0; i < kStepKindCount; ++i) ASSERT_EQ(CoverageIndexOf(StepKindAt(i)), i);
  EXPECT_EQ(ReplyKindName(CoverageIndexOf(server::RywDecision::kRefuseSession)),
            "row 1 of the read's decision table");
  EXPECT_EQ(ReplyKindName(CoverageIndexOf(protocol::ErrorCode::kIndefinite)), "error 13");
  EXPECT_EQ(ReplyKindName(CoverageIndexOf(protocol::Reason::kNoRoom)), "reason no_room");
}

TEST(CoveragePoints, HaveNamesOfTheirOwn) {
  std::set<std::string> names;
  for (const CoveragePoint& coverage_point : CoveragePoints()) {
    EXPECT_TRUE(names.insert(coverage_point.name).second);
  }
  EXPECT_GE(names.size(), 40u);
}

TEST(CoverageReport, TellsWhatWasReachedHowOftenAndWhatWasNot) {
  CoverageReport coverage_report;
  RunCoverage reached;
  reached.coverage_points.set(0);
  coverage_report.AddRun(reached, false);
  reached.coverage_points.set(1);
  coverage_report.AddRun(reached, true);
  const std::string text = coverage_report.DescribeCoveragePoints();
  const std::string once = text.substr(text.find("one run only:"));
  EXPECT_NE(once.find(CoveragePoints()[1].name), std::string::npos);
  EXPECT_EQ(once.substr(0, once.find("no run")).find(CoveragePoints()[0].name), std::string::npos);
  EXPECT_EQ(coverage_report.MissingCoveragePoints().size(), CoveragePoints().size() - 2);
}

TEST(MustReachAll, IsAskedOfTheWholeMixOnly) {
  Settings settings;
  EXPECT_TRUE(MustReachAllCoveragePoints(settings, 100'000));
  EXPECT_FALSE(MustReachAllCoveragePoints(settings, 1'000));
  settings.fault_mask = kCrash;
  EXPECT_FALSE(MustReachAllCoveragePoints(settings, 100'000));
}

// Returns the futures of some seeds, with their recipes, in the order in which they ended.
std::vector<SeedRun> FuturesOf(const SeedBatch& batch) {
  std::vector<SeedRun> futures;
  EXPECT_TRUE(RunBatch(batch, [&](const SeedRun& run) {
                if (run.is_future) futures.push_back(run);
                return true;
              }).ok());
  return futures;
}

RunResult Repeat(const SeedBatch& batch, const SeedRun& future) {
  Settings settings = batch.settings;
  settings.seed = future.seed;
  settings.reseeds = future.result.reseeds;
  return Simulate(settings);
}

TEST(Futures, AreRepeatedByTheirRecipesToTheBit) {
  SeedBatch batch;
  batch.settings.sim_seconds = 2;
  batch.seed_count = 4;
  batch.jobs = 2;
  batch.futures_per_point = 1;
  const std::vector<SeedRun> futures = FuturesOf(batch);
  ASSERT_GT(futures.size(), 5u);
  size_t nested = 0;
  std::set<uint64_t> hashes;
  for (const SeedRun& future : futures) {
    const RunResult again = Repeat(batch, future);
    EXPECT_EQ(again.trace_hash, future.result.trace_hash)
        << "seed " << future.seed << ", " << FormatReseeds(future.result.reseeds);
    EXPECT_EQ(again.coverage, future.result.coverage);
    hashes.insert(again.trace_hash);
    if (future.result.reseeds.size() > 1) ++nested;
  }
  EXPECT_EQ(hashes.size(), futures.size());
  EXPECT_GT(nested, 0u);
}

TEST(Futures, WhatFailsInOneFailsAgainByItsRecipe) {
  SeedBatch batch;
  batch.settings.sim_seconds = 5;
  batch.settings.max_events = 1'000;  // too few for any run to end well
  batch.seed_count = 2;
  batch.futures_per_point = 1;
  const std::vector<SeedRun> futures = FuturesOf(batch);
  ASSERT_GT(futures.size(), 0u);
  for (const SeedRun& future : futures) {
    const RunResult again = Repeat(batch, future);
    ASSERT_TRUE(again.violation);
    ASSERT_TRUE(future.result.violation);
    EXPECT_EQ(again.violation->check, "livelock");
    EXPECT_EQ(again.violation->text, future.result.violation->text);
    EXPECT_EQ(again.trace_hash, future.result.trace_hash);
  }
}

// A replacement for a run, which fails if it has both fault 7 and operation 42.
absl::StatusOr<RunResult> FailsOfTwo(const Settings& settings) {
  const auto has = [](const std::vector<bool>& without, size_t i) {
    return i >= without.size() || !without[i];
  };
  RunResult result;
  result.injection_count = 20;
  result.operation_count = 100;
  if (has(settings.omitted_faults, 7) && has(settings.omitted_operations, 42)) {
    result.violation = check::Violation{"a check", "failed"};
  }
  return result;
}

TEST(Minimise, LeavesWhatItTakes) {
  Settings settings;
  const MinimisedRun small = Minimise(settings, *FailsOfTwo(settings), 1'000, FailsOfTwo);
  ASSERT_TRUE(small.result.violation);
  EXPECT_EQ(small.settings.sim_seconds, 1);
  EXPECT_EQ(FormatRanges(small.settings.omitted_faults), "0-6,8-19");
  EXPECT_EQ(FormatRanges(small.settings.omitted_operations), "0-41,43-99");
  EXPECT_LT(small.run_count, 200);
}

TEST(Minimise, StopsWhenItsRunsAreSpent) {
  Settings settings;
  const MinimisedRun small = Minimise(settings, *FailsOfTwo(settings), 5, FailsOfTwo);
  EXPECT_EQ(small.run_count, 5);
  EXPECT_TRUE(small.result.violation);
}

TEST(RepeatCommand, NamesAllThatIsNotUsual) {
  Settings settings;
  settings.seed = 9;
  settings.node_count = 3;
  settings.fault_mask = kCrash;
  settings.serve_options = true;
  settings.checks_liveness = false;
  settings.reseeds = {{12'345, 99}};
  settings.omitted_faults = {false, true};
  EXPECT_EQ(RepeatCommand(settings),
            "bazel run --config=opt //harness -- simulate --seed=9 --sim-seconds=60 --nodes=3 "
            "--faults=crash --serve-options --no-liveness --reseed=12345:99 "
            "--without-faults=1");
}

}  // namespace
}  // namespace tidemark::simulation
