#include "harness/run/scoreboard.h"

#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::run {
namespace {

using ::testing::HasSubstr;

class ScoreboardTest : public ::testing::Test {
 protected:
  void Add(const Outcome& outcome) {
    scenarios_.push_back({outcome.scenario});
    outcomes_.push_back(outcome);
  }
  Scoreboard Board(bool strict) {
    for (Outcome& outcome : outcomes_) outcome.demand = strict ? Demand::kStrict : Demand::kNone;
    return {scenarios_, outcomes_};
  }

  std::vector<Scenario> scenarios_ = {{"unplayed"}, {.name = "large", .left_out = "too few nodes"}};
  std::vector<Outcome> outcomes_;
};

TEST_F(ScoreboardTest, AStrictRunSkipsOnlyWhatWasNotPlayed) {
  Add({.scenario = "good"});
  Add({.scenario = "vote", .not_carried_out = "no election"});
  EXPECT_EQ(Board(false).Counts(), "1 scenario passed, 3 skipped.");
  EXPECT_EQ(Board(true).Counts(), "1 scenario not carried out, 1 passed, 2 skipped.");
  EXPECT_EQ(Board(true).LeftOutLine(), "  The reasons for the other 1: too few nodes (1).\n");
  std::vector<transcript::Result> results;
  Board(true).AddResults(Workload::kRyw, &results);
  EXPECT_EQ(results.at(2).verdict, transcript::Verdict::kPassed);
  EXPECT_EQ(results.at(3).verdict, transcript::Verdict::kCannotRun);
  EXPECT_EQ(results.at(3).text, "not carried out: no election");
}

TEST_F(ScoreboardTest, OnlyManySkippedScenariosAreSummedUp) {
  for (const char* name : {"a", "b"}) Add({.scenario = name, .not_carried_out = "why"});
  EXPECT_EQ(Board(false).Lines(), "  a  not carried out: why\n  b  not carried out: why\n");
  Add({.scenario = "c", .not_carried_out = "why"});
  EXPECT_THAT(Board(false).Lines(), HasSubstr("Of the skipped scenarios, 3 could not"));
  EXPECT_EQ(Board(true).Lines(), "  a  not carried out: why\n  2 more not carried out: b, c\n");
}

}  // namespace
}  // namespace tidemark::run
