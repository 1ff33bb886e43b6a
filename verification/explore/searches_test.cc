// Tests that the named searches find nothing and go as deep as they say. The mutants that they
// catch show that they can find faults (docs/internals/mutants.md).
#include "verification/explore/searches.h"

#include <cstdint>
#include <cstdio>
#include <string>

#include "gtest/gtest.h"
#include "verification/explore/explorer.h"
#include "verification/explore/report.h"

namespace tidemark::explore {
namespace {

void FindsNothing(const Search& search) {
  SearchLimits limits;
  limits.max_depth = search.depth;
  limits.jobs = 2;
  const Report report = Explore(search.world, limits, nullptr);
  EXPECT_NE(report.stop_reason, Report::StopReason::kViolation) << TextOf(report);
  std::printf("%s", TextOf(report).c_str());
}

void FindsNothing(const char* name) {
  const auto search = FindSearch(name);
  ASSERT_TRUE(search.has_value());
  FindsNothing(*search);
}

// Searches from before the election with which the named search begins.
void FindsNothingFrom(const char* start, const char* name) {
  auto search = FindSearch(name);
  ASSERT_TRUE(search.has_value());
  search->world.start_name = start;
  ++search->depth;
  FindsNothing(*search);
}

TEST(Searches, StaleRead) { FindsNothing("stale_read"); }
TEST(Searches, RestartedLeader) { FindsNothing("restarted_leader"); }
TEST(Searches, PutBack) { FindsNothing("put_back"); }
TEST(Searches, FollowerRead) { FindsNothing("follower_read"); }
TEST(Searches, LearnerRead) { FindsNothing("learner_read"); }
TEST(Searches, LateAnswer) { FindsNothing("late_answer"); }
TEST(Searches, HalfBootstrapped) { FindsNothing("half_bootstrapped"); }
TEST(Searches, Stranger) { FindsNothing("stranger"); }
TEST(Searches, HandedOver) { FindsNothing("handed_over"); }
TEST(Searches, Joint) { FindsNothing("joint"); }
TEST(Searches, Leaving) { FindsNothing("leaving"); }
TEST(Searches, Readmitted) { FindsNothing("readmitted"); }
TEST(Searches, AskedAgain) { FindsNothing("asked_again"); }

// :searches_full_test runs these, because they take minutes.
TEST(Searches, DISABLED_StaleReadAfterAnyElection) { FindsNothingFrom("heartbeats", "stale_read"); }
TEST(Searches, DISABLED_RestartedLeaderAfterAnyElection) {
  FindsNothingFrom("restarted_leader", "restarted_leader");
}

}  // namespace
}  // namespace tidemark::explore
