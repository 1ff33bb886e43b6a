#include "harness/run/scenario_runner.h"

#include <filesystem>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "cluster/temp_dir.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "harness/run/tests/outcomes.h"

namespace tidemark::run {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

// Acknowledges a write of the value 1, ends at the value 0, and refuses all other requests. After a
// write of the key "lost", the node acknowledges every request and finds no value.
constexpr char kNodeWithoutElections[] = R"(
import json, sys
serves_all = False
for message in map(json.loads, sys.stdin):
    request = message["body"]
    body = {"type": "error", "code": 11}
    if request.get("value") == 0:
        sys.exit(1)
    serves_all = serves_all or request.get("key") == "lost"
    if serves_all or request["type"] == "init" or request.get("value") == 1:
        body = {"type": request["type"] + "_ok", "commit_index": 1}
    body["in_reply_to"] = request["msg_id"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
)";

// An earlier cluster has shown a fixed leader.
class ScenarioRunnerTest : public ::testing::Test {
 protected:
  static constexpr char kAwaitsCandidate[] = R"({"await": ["n2", "n1"]})";
  static constexpr char kIdleFault[] = R"({"partition": [["n1", "n2"]]})";
  static constexpr char kRead[] =
      R"({"src": "c1", "dest": "n1", "body": {"type": "ryw_read", "key": 1}})";

  ScenarioRunnerTest() { ShowFixedLeader(&fixed_); }

  static void ShowFixedLeader(FixedLeaderDetector* fixed) {
    fixed->AddOutcome(WithFault(ReadsAtFollower(""), cluster::Kill{"n1"}, 0));
  }
  static std::string Write(int value, const std::string& key = "1") {
    return Concat(R"({"src": "c1", "dest": "n1", "wait_ms": 600000, )",
                  R"("body": {"type": "write", "key": )", key, R"(, "value": )", value, "}}\n");
  }
  static Scenario With(const std::string& steps) {
    return {"name", Concat(R"({"start": ["n1", "n2"]})", "\n", R"({"check": "ryw"})", "\n",
                           Write(1), steps)};
  }
  std::vector<PlayedScenario> Play(const std::vector<Scenario>& scenarios) {
    return runner_.Play(scenarios, ScenarioRunner::StopWhen::kAllHaveEnded);
  }
  void ShowElection() { fixed_.AddOutcome(WithMessage(ReadsAtFollower(""), {"n2", "n3"})); }
  std::string NewFolder() {
    if (const std::function<void()>& change = before_cluster_[++clusters_]) change();
    std::string folder = Concat(dir_.path(), "/", clusters_);
    std::filesystem::create_directory(folder);
    return folder;
  }

  int clusters_ = 0;
  std::map<int, std::function<void()>> before_cluster_;
  const cluster::TempDir dir_ = *cluster::TempDir::Create();
  RunOptions options_ = {
      .node_command = {"/usr/bin/env", "python3", "-S", "-c", kNodeWithoutElections},
      .hold_duration = Duration::Millis(8),
      .init_timeout = Duration::Millis(120'000),
      .jobs = 1};
  const NodeFeatures dialect_;
  const ClusterConstraints conditions_;
  FixedLeaderDetector fixed_{options_.ElectionTimeout()};
  StatusLine status_{"ryw"};
  ScenarioRunner runner_{options_,    Workload::kRyw, dialect_,
                         conditions_, &fixed_,        [this] { return NewFolder(); },
                         &status_};
};

TEST_F(ScenarioRunnerTest, WaitsAreShortUntilAnElectionIsSeen) {
  options_.hold_duration = Duration::Millis(6000);
  EXPECT_EQ(runner_.NewPlayOptions().election_timeout, Duration::Millis(3000));
  ShowElection();
  EXPECT_EQ(runner_.NewPlayOptions().election_timeout, options_.ElectionTimeout());
}

TEST_F(ScenarioRunnerTest, TheSearchForARegressionTestHasTheFullWaits) {
  options_.hold_duration = Duration::Millis(6000);
  runner_.SetTimeLimit(options_.hold_duration);
  EXPECT_EQ(runner_.NewPlayOptions().election_timeout, options_.ElectionTimeout());
}

TEST_F(ScenarioRunnerTest, AShortWaitIsNotRepeatedWhileTheLeaderStaysFixed) {
  const std::vector<PlayedScenario> played = Play({With(kAwaitsCandidate), With("")});
  ASSERT_EQ(played.size(), 2u);
  EXPECT_TRUE(played[1].outcome.timed_out_on_election);
  EXPECT_EQ(clusters_, 2);
}

TEST_F(ScenarioRunnerTest, ALaterElectionRepeatsOnlyTheScenariosWhoseShortWaitRanOut) {
  before_cluster_[3] = [this] { ShowElection(); };
  EXPECT_EQ(Play({With(kAwaitsCandidate), With(""), With("")}).size(), 3u);
  EXPECT_EQ(clusters_, 4);
}

TEST_F(ScenarioRunnerTest, AShortWaitIsRepeatedIfAnElectionWasSeenDuringTheScenario) {
  options_.jobs = 2;
  const Duration short_hold = options_.hold_duration;
  before_cluster_[2] = [this] {
    ShowElection();
    options_.hold_duration = Duration::Millis(600'000);  // so the first try counts as quick
  };
  before_cluster_[3] = [&] { options_.hold_duration = short_hold; };
  EXPECT_EQ(Play({With(kAwaitsCandidate), With("")}).size(), 2u);
  EXPECT_EQ(clusters_, 3);
}

TEST_F(ScenarioRunnerTest, ALaterElectionDoesNotRepeatAFullWait) {
  FixedLeaderDetector fixed(options_.ElectionTimeout());
  options_.jobs = 2;
  before_cluster_[2] = [&] {
    ShowFixedLeader(&fixed);
    options_.jobs = 1;  // so the third scenario begins after the first has ended
  };
  before_cluster_[3] = [&] { fixed.AddOutcome(WithMessage(ReadsAtFollower(""), {"n2", "n3"})); };
  ScenarioRunner runner(
      options_, Workload::kRyw, dialect_, conditions_, &fixed, [this] { return NewFolder(); },
      &status_);
  runner.Play({With(kAwaitsCandidate), With(""), With("")},
              ScenarioRunner::StopWhen::kAllHaveEnded);
  EXPECT_EQ(clusters_, 3);
}

TEST_F(ScenarioRunnerTest, AStepThatNeedsNoElectionIsRetriedAlthoughTheLeaderIsFixed) {
  options_.hold_duration = Duration::Millis(600'000);  // so each try counts as quick
  Play({With(Write(2) + R"({"if_served": "c1", "else": "refused"})")});
  EXPECT_EQ(clusters_, 4);
}

TEST_F(ScenarioRunnerTest, AWrongAnswerAfterAShortWaitEndsTheRun) {
  const Scenario loses_a_write =
      With(Concat(Write(1, R"("lost")"), kAwaitsCandidate, "\n", R"({"read_back": true})"));
  const std::vector<PlayedScenario> played =
      runner_.Play({loses_a_write, With("")}, ScenarioRunner::StopWhen::kViolation);
  ASSERT_EQ(played.size(), 1u);
  EXPECT_TRUE(played[0].outcome.timed_out_on_election);
  EXPECT_FALSE(played[0].outcome.trial_result.violations.empty());
}

TEST_F(ScenarioRunnerTest, OnlyAUsersScenarioThatWasCarriedOutGetsWarnings) {
  Scenario scenario = With(kIdleFault);
  EXPECT_EQ(Play({scenario}).at(0).outcome.warnings.size(), 1u);
  scenario.is_built_in = true;
  EXPECT_EQ(Play({scenario}).at(0).outcome.warnings.size(), 0u);
  scenario = With(Concat(kIdleFault, "\n", kAwaitsCandidate));
  EXPECT_EQ(Play({scenario}).at(0).outcome.warnings.size(), 0u);
}

TEST_F(ScenarioRunnerTest, BlankLinesAndLatencyDoNotMoveOrHideAWarning) {
  const Scenario scenario = With(Concat("\n", kIdleFault, "\n\n", R"({"start": ["n3"]})", "\n\n"));
  for (const int latency_ms : {0, 50}) {
    options_.latency = Duration::Millis(latency_ms);
    EXPECT_THAT(
        Play({scenario}).at(0).outcome.warnings,
        ElementsAre(testing::Field(&Warning::text, StartsWith(R"(name:5: this "partition")"))));
  }
}

TEST_F(ScenarioRunnerTest, ALatencyThatDelaysNoMessageGetsNoWarning) {
  options_.latency = Duration::Millis(50);
  EXPECT_THAT(Play({With("")}).at(0).outcome.warnings, IsEmpty());
}

TEST_F(ScenarioRunnerTest, AWarningNamesASkippedLineByItsPlaceInTheFile) {
  options_.latency = Duration::Millis(50);
  const Scenario scenario = With(Concat(Write(2), R"({"if_served": "c1"})", "\n\n\n", kRead));
  EXPECT_THAT(Play({scenario}).at(0).outcome.warnings,
              Contains(testing::Field(
                  &Warning::text, AllOf(StartsWith("name:5: "), HasSubstr("line 8 was skipped")))));
}

TEST_F(ScenarioRunnerTest, ANodeThatEndsDuringTheScenarioHasCrashed) {
  EXPECT_FALSE(Play({With("")}).at(0).outcome.node_crashed);
  EXPECT_TRUE(Play({With(Write(0))}).at(0).outcome.node_crashed);
}

TEST_F(ScenarioRunnerTest, OnlyAWaitForANewLeaderCountsAsAMissingElection) {
  runner_.SetTimeLimit(Duration::Millis(600'000));  // so no scenario is repeated
  const auto awaited_election = [this](const std::string& steps) {
    // After a lost message, a design need not recover.
    const ClusterOutcome outcome =
        Play({With(Concat(R"({"drop": ["n1", "n2"]})", "\n", steps))}).at(0).outcome;
    EXPECT_NE(outcome.skipped_step_reason, "") << steps << outcome.setup_error;
    return outcome.timed_out_on_election;
  };
  const std::string read_back = R"({"read_back": true})";
  EXPECT_FALSE(awaited_election(Write(2) + R"({"if_served": "c1", "else": "refused"})"));
  EXPECT_FALSE(awaited_election(read_back));
  EXPECT_TRUE(awaited_election(Concat(R"({"kill": "n1"})", "\n", read_back)));
  EXPECT_TRUE(awaited_election(Concat(kAwaitsCandidate, "\n", read_back)));
  EXPECT_TRUE(awaited_election(R"({"read_back": ["n2"]})"));
}

}  // namespace
}  // namespace tidemark::run
