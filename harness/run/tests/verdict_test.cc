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
Verdict VerdictWithWrites(const Outcome& reads, const Options& options = {}) {
  Outcome writes = ReadsAtFollower("", 10);
  for (workload::Call& call : writes.result.calls) call.function = check::Function::kWrite;
  return VerdictOn({writes, reads}, options);
}

std::string DetailsOfPass(const Outcome& reads, const Options& options = {}) {
  const Verdict verdict = VerdictWithWrites(reads, options);
  EXPECT_EQ(verdict.status, Status::kKept);
  return verdict.details;
}

TEST(RunVerdict, AReadCountsAsRedirectedOnlyIfTheReplyAndTheMessagesAllowThat) {
  const std::string itself = R"("served_by": "n2")", other = R"("served_by": "n1")";
  for (const std::string& fields : {std::string(), other, itself}) {
    const Outcome alone = ReadsAtFollower(fields, 10);
    EXPECT_THAT(DetailsOfPass(alone), HasSubstr("redirected 0,"));
    EXPECT_THAT(DetailsOfPass(WithMessage(WithMessage(alone, {"n2", "n1"}), {"n1", "n2"})),
                HasSubstr(fields == itself ? "redirected 0," : "redirected 10,"));
  }
}

TEST(RunVerdict, RestartsAreAdvisedOnlyIfNoneWasChosenOrPlayed) {
  const Outcome reads = ReadsAtFollower("", 10);
  EXPECT_THAT(DetailsOfPass(reads), HasSubstr("--durable"));
  EXPECT_THAT(DetailsOfPass(reads, {.faults = {FaultKind::kRestart}}), Not(HasSubstr("--durable")));
  EXPECT_THAT(DetailsOfPass(WithFault(reads, cluster::Restart{"n1"}, 0)),
              Not(HasSubstr("--durable")));
}

TEST(RunVerdict, AChangeOfLeaderIsDemandedUnlessTheLeaderIsFixed) {
  for (const char* name : {"old_leader", "leader_killed"}) {
    const Scenario scenario = {.name = name, .built_in = true};
    EXPECT_EQ(DemandFor(scenario, {}, false), Demand::kLeaderChange);
    EXPECT_EQ(DemandFor(scenario, {}, true), Demand::kNone);
    EXPECT_EQ(DemandFor(scenario, {.strict = false}, false), Demand::kNone);
  }
}

TEST(RunVerdict, AnotherScenarioIsDemandedIfItIsNamedOrTheRunIsStrict) {
  const Scenario built_in = {.name = "late_vote", .built_in = true}, own = {.name = "mine.jsonl"};
  EXPECT_EQ(DemandFor(built_in, {}, false), Demand::kNone);
  EXPECT_EQ(DemandFor(built_in, {.strict = true}, true), Demand::kStrict);
  EXPECT_EQ(DemandFor(built_in, {.only = {"late_vote"}}, true), Demand::kNamed);
  EXPECT_EQ(DemandFor(own, {}, true), Demand::kNamed);
  EXPECT_EQ(DemandFor(own, {.strict = false}, true), Demand::kNone);
}

TEST(RunVerdict, AMissedDemandPreventsAPassAndNamesTheWayOn) {
  Outcome reads = ReadsAtFollower("", 10);
  reads.demand = Demand::kLeaderChange;
  EXPECT_EQ(VerdictWithWrites(reads).status, Status::kKept);
  reads.not_carried_out = "no election";
  EXPECT_EQ(VerdictWithWrites(reads).status, Status::kNoVerdict);
  EXPECT_THAT(VerdictWithWrites(reads).details, HasSubstr("--strict=false"));
  reads.demand = Demand::kNone;
  EXPECT_EQ(VerdictWithWrites(reads).status, Status::kKept);
}

TEST(RunVerdict, TheGravestWarningDecides) {
  using Kind = transcript::WarningKind;
  const auto status = [](Kind kind, const Options& options = {}) {
    return WithWarnings({{}, Status::kKept}, {{Kind::kRepeatedReply}, {kind}}, options).status;
  };
  EXPECT_EQ(status(Kind::kImplausibleField), Status::kKept);
  EXPECT_EQ(status(Kind::kImplausibleField, {.fail_on_warning = true}), Status::kBroken);
  EXPECT_EQ(status(Kind::kIdleFault), Status::kNoVerdict);
  EXPECT_EQ(status(Kind::kIgnoredRequest), Status::kBroken);
  EXPECT_EQ(status(Kind::kSecondReply), Status::kBroken);
}

}  // namespace
}  // namespace tidemark::run
