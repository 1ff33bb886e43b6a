#include "harness/run/scoreboard.h"

#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::run {
namespace {

using ::testing::HasSubstr;

class ScoreboardTest : public ::testing::Test {
 protected:
  void Add(const ClusterOutcome& outcome) {
    scenarios_.push_back({outcome.scenario_name});
    outcomes_.push_back(outcome);
  }
  Scoreboard Board(bool strict) {
    for (ClusterOutcome& outcome : outcomes_) {
      outcome.requirement = strict ? ScenarioRequirement::kStrict : ScenarioRequirement::kNone;
    }
    return {scenarios_, outcomes_};
  }

  std::vector<Scenario> scenarios_ = {{"unplayed"},
                                      {.name = "large", .exclusion_reason = "too few nodes"}};
  std::vector<ClusterOutcome> outcomes_;
};

TEST_F(ScoreboardTest, AStrictRunSkipsOnlyWhatWasNotPlayed) {
  Add({.scenario_name = "good"});
  Add({.scenario_name = "vote", .skipped_step_reason = "no election"});
  EXPECT_EQ(Board(false).FormatCounts(), "1 scenario passed, 3 skipped.");
  EXPECT_EQ(Board(true).FormatCounts(), "1 scenario not carried out, 1 passed, 2 skipped.");
  EXPECT_EQ(Board(true).FormatExclusions(), "  The reasons for the other 1: too few nodes (1).\n");
  std::vector<transcript::TestCaseResult> results;
  Board(true).AppendJunitResults(Workload::kRyw, &results);
  EXPECT_EQ(results.at(2).verdict, transcript::ReplayVerdict::kPassed);
  EXPECT_EQ(results.at(3).verdict, transcript::ReplayVerdict::kCannotRun);
  EXPECT_EQ(results.at(3).report_text, "not carried out: no election");
}

TEST_F(ScoreboardTest, OnlyManySkippedScenariosAreSummedUp) {
  for (const char* name : {"a", "b"}) Add({.scenario_name = name, .skipped_step_reason = "why"});
  EXPECT_EQ(Board(false).FormatProblems(),
            "  a  not carried out: why\n  b  not carried out: why\n");
  Add({.scenario_name = "c", .skipped_step_reason = "why"});
  EXPECT_THAT(Board(false).FormatProblems(), HasSubstr("Of the skipped scenarios, 3 could not"));
  EXPECT_EQ(Board(true).FormatProblems(),
            "  a  not carried out: why\n  2 more not carried out: b, c\n");
}

}  // namespace
}  // namespace tidemark::run
