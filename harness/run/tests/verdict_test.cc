#include "harness/run/verdict.h"

#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "harness/run/tests/outcomes.h"

namespace tidemark::run {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

// Adds enough writes for a pass.
WorkloadVerdict VerdictWithWrites(const ClusterOutcome& reads, const RunOptions& options = {}) {
  ClusterOutcome writes = ReadsAtFollower("", 10);
  for (workload::Call& call : writes.trial_result.calls) call.function = check::Function::kWrite;
  return DecideVerdict({writes, reads}, options);
}

std::string DetailsOfPass(const ClusterOutcome& reads, const RunOptions& options = {}) {
  const WorkloadVerdict verdict = VerdictWithWrites(reads, options);
  EXPECT_EQ(verdict.status, ExitStatus::kPassed);
  return verdict.details;
}

TEST(RunVerdict, AReadCountsAsRedirectedOnlyIfTheReplyAndTheMessagesAllowThat) {
  const std::string itself = R"("served_by": "n2")", other = R"("served_by": "n1")";
  for (const std::string& fields : {std::string(), other, itself}) {
    const ClusterOutcome alone = ReadsAtFollower(fields, 10);
    EXPECT_THAT(DetailsOfPass(alone), HasSubstr("redirected 0,"));
    EXPECT_THAT(DetailsOfPass(WithMessage(WithMessage(alone, {"n2", "n1"}), {"n1", "n2"})),
                HasSubstr(fields == itself ? "redirected 0," : "redirected 10,"));
  }
}

TEST(RunVerdict, RestartsAreAdvisedOnlyIfNoneWasChosenOrPlayed) {
  const ClusterOutcome reads = ReadsAtFollower("", 10);
  EXPECT_THAT(DetailsOfPass(reads), HasSubstr("--durable"));
  EXPECT_THAT(DetailsOfPass(reads, {.faults = {FaultKind::kRestart}}), Not(HasSubstr("--durable")));
  EXPECT_THAT(DetailsOfPass(WithFault(reads, cluster::Restart{"n1"}, 0)),
              Not(HasSubstr("--durable")));
}

TEST(RunVerdict, AChangeOfLeaderIsDemandedUnlessTheLeaderIsFixed) {
  for (const char* name : {"old_leader", "leader_killed"}) {
    const Scenario scenario = {.name = name, .is_built_in = true};
    EXPECT_EQ(RequirementFor(scenario, {}, false), ScenarioRequirement::kLeaderChange);
    EXPECT_EQ(RequirementFor(scenario, {}, true), ScenarioRequirement::kNone);
    EXPECT_EQ(RequirementFor(scenario, {.strict = false}, false), ScenarioRequirement::kNone);
  }
}

TEST(RunVerdict, AnotherScenarioIsDemandedIfItIsNamedOrTheRunIsStrict) {
  const Scenario built_in = {.name = "late_vote", .is_built_in = true},
                 own = {.name = "mine.jsonl"};
  EXPECT_EQ(RequirementFor(built_in, {}, false), ScenarioRequirement::kNone);
  EXPECT_EQ(RequirementFor(built_in, {.strict = true}, true), ScenarioRequirement::kStrict);
  EXPECT_EQ(RequirementFor(built_in, {.only_scenarios = {"late_vote"}}, true),
            ScenarioRequirement::kNamedByUser);
  EXPECT_EQ(RequirementFor(own, {}, true), ScenarioRequirement::kNamedByUser);
  EXPECT_EQ(RequirementFor(own, {.strict = false}, true), ScenarioRequirement::kNone);
}

TEST(RunVerdict, AMissedDemandPreventsAPassAndNamesTheWayOn) {
  ClusterOutcome reads = ReadsAtFollower("", 10);
  reads.requirement = ScenarioRequirement::kLeaderChange;
  EXPECT_EQ(VerdictWithWrites(reads).status, ExitStatus::kPassed);
  reads.skipped_step_reason = "no election";
  EXPECT_EQ(VerdictWithWrites(reads).status, ExitStatus::kNoVerdict);
  EXPECT_THAT(VerdictWithWrites(reads).details, HasSubstr("--strict=false"));
  reads.requirement = ScenarioRequirement::kNone;
  EXPECT_EQ(VerdictWithWrites(reads).status, ExitStatus::kPassed);
}

TEST(RunVerdict, TheGravestWarningDecides) {
  using Kind = transcript::WarningKind;
  const auto status = [](Kind kind, const RunOptions& options = {}) {
    return ApplyWarningsToVerdict({{}, ExitStatus::kPassed}, {{Kind::kRepeatedReply}, {kind}},
                                  options)
        .status;
  };
  EXPECT_EQ(status(Kind::kImplausibleField), ExitStatus::kPassed);
  EXPECT_EQ(status(Kind::kImplausibleField, {.fail_on_warning = true}), ExitStatus::kFailed);
  EXPECT_EQ(status(Kind::kIdleFault), ExitStatus::kNoVerdict);
  EXPECT_EQ(status(Kind::kIgnoredRequest), ExitStatus::kFailed);
  EXPECT_EQ(status(Kind::kConflictingReply), ExitStatus::kFailed);
}

}  // namespace
}  // namespace tidemark::run
