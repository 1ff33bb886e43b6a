// Tests that explorations are exhaustive, repeatable and able to find faults. The core has no
// switches that break it, so here it is the disk that breaks its promises.
#include <cstdint>
#include <cstdio>
#include <string>

#include "common/base/abort_report.h"
#include "common/base/assert.h"
#include "gtest/gtest.h"
#include "verification/explore/explorer.h"
#include "verification/explore/options.h"
#include "verification/explore/report.h"

namespace tidemark::explore {
namespace {

WorldOptions Bootstrapped() {
  WorldOptions options;
  options.budgets.Set(Budget::kWrites, 2);
  options.budgets.Set(Budget::kTimeouts, 1);
  options.budgets.Set(Budget::kCrashes, 1);
  options.budgets.Set(Budget::kDrops, 1);
  return options;
}

// Starts with nodes that have just restarted, so that none leads.
WorldOptions Elections(uint8_t timeouts) {
  WorldOptions options;
  options.start_name = "restarted";
  options.budgets.Set(Budget::kTimeouts, timeouts);
  options.budgets.Set(Budget::kCrashes, 1);
  return options;
}

Report ToDepth(const WorldOptions& options, int depth, int jobs = 2) {
  SearchLimits limits;
  limits.max_depth = depth;
  limits.jobs = jobs;
  return Explore(options, limits, nullptr);
}

// These numbers show how much is explored. If they change, the core behaves differently, a node's
// fingerprint treats other nodes as equal, or other events can happen in a world.
TEST(Explore, FindsNothingAndAsMuchWithOneThreadAsWithTwo) {
  for (const int jobs : {1, 2}) {
    const Report report = ToDepth(Bootstrapped(), 7, jobs);
    EXPECT_EQ(report.stop_reason, Report::StopReason::kDepth);
    EXPECT_EQ(report.depth, 7);
    EXPECT_EQ(report.states, 135'825u);
    EXPECT_EQ(report.transitions, 412'706u);
  }
}

// With one write and no faults there are so few executions that all of them are explored to their
// end.
TEST(Explore, EndsWhereNothingMoreCanHappen) {
  WorldOptions options;
  options.budgets.Set(Budget::kWrites, 1);
  const Report report = ToDepth(options, 1000);
  EXPECT_EQ(report.stop_reason, Report::StopReason::kComplete);
  EXPECT_EQ(report.states, 69u);
}

TEST(Explore, EveryElectionWithOneTimeout) {
  WorldOptions options = Elections(1);
  options.budgets.Set(Budget::kCrashes, 0);
  const Report report = ToDepth(options, 1000);
  EXPECT_EQ(report.stop_reason, Report::StopReason::kComplete);
  EXPECT_EQ(report.states, 43'237u);
}

TEST(Explore, ADiskThatForgetsAnEntryHasNoMajorityForIt) {
  WorldOptions options = Bootstrapped();
  options.disk_kind = DiskKind::kForgetsEntry;
  const Report report = ToDepth(options, 8);
  ASSERT_EQ(report.stop_reason, Report::StopReason::kViolation);
  EXPECT_EQ(report.violation->check, "Committed is durable");
  EXPECT_EQ(report.violation_path.size(), 4u) << FormatNumberedSteps(report.violation_path);
}

TEST(Explore, ADiskThatForgetsAnEntryLetsOneLeadWithoutIt) {
  WorldOptions options = Bootstrapped();
  options.budgets.Set(Budget::kWrites, 1);
  options.budgets.Set(Budget::kDrops, 0);
  options.disk_kind = DiskKind::kForgetsEntry;
  options.unchecked_rules = {"Committed is durable"};
  const Report report = ToDepth(options, 14);
  ASSERT_EQ(report.stop_reason, Report::StopReason::kViolation);
  EXPECT_EQ(report.violation->check, "Leader Completeness");
  EXPECT_EQ(report.violation_path.size(), 9u) << FormatNumberedSteps(report.violation_path);
}

TEST(Explore, ADiskThatForgetsAVoteIsFoundOut) {
  WorldOptions options = Elections(2);
  options.disk_kind = DiskKind::kForgetsVote;
  const Report report = ToDepth(options, 12);
  ASSERT_EQ(report.stop_reason, Report::StopReason::kViolation);
  EXPECT_EQ(report.violation->check, "One vote a term");
}

TEST(Explore, ADiskThatForgetsAVoteLetsTwoLeadInATerm) {
  WorldOptions options = Elections(2);
  options.disk_kind = DiskKind::kForgetsVote;
  options.unchecked_rules = {"One vote a term", "Durable votes"};
  const Report report = ToDepth(options, 12);
  ASSERT_EQ(report.stop_reason, Report::StopReason::kViolation);
  EXPECT_EQ(report.violation->check, "Election Safety");
  EXPECT_EQ(report.violation_path.size(), 11u) << FormatNumberedSteps(report.violation_path);
}

TEST(Explore, ADiskThatAnswersTooSoonDoesNotHaveWhatIsCommitted) {
  WorldOptions options = Bootstrapped();
  options.disk_kind = DiskKind::kAnswersTooSoon;
  const Report report = ToDepth(options, 8);
  ASSERT_EQ(report.stop_reason, Report::StopReason::kViolation);
  EXPECT_EQ(report.violation->check, "Committed is durable");
  EXPECT_EQ(report.violation_path.size(), 3u) << FormatNumberedSteps(report.violation_path);
}

TEST(Explore, NamesTheStepsOfTheShortestWay) {
  WorldOptions options = Bootstrapped();
  options.disk_kind = DiskKind::kAnswersTooSoon;
  const Report report = ToDepth(options, 8, /*jobs=*/1);
  ASSERT_FALSE(report.violation_path.empty());
  EXPECT_EQ(report.violation_path[0], "n1 gets a write");
  EXPECT_NE(report.violation_path[1].find("AppendEntries n1→n"), std::string::npos)
      << report.violation_path[1];
}

TEST(AbortReport, ComesBeforeAnAssertionEndsTheProgram) {
  const auto fail = [] {
    const AbortReport report([] { std::fputs("the way here\n", stderr); });
    TM_ASSERT(false);
  };
  EXPECT_DEATH(fail(), "assertion failed(.|\n)*the way here");
}

}  // namespace
}  // namespace tidemark::explore
