#include "harness/run/warnings.h"

#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "harness/run/tests/outcomes.h"

namespace tidemark::run {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

std::vector<std::string> TextsOf(const std::vector<ClusterOutcome>& outcomes) {
  std::vector<std::string> texts;
  for (const Warning& warning : WarningsOf(outcomes)) texts.push_back(warning.text);
  return texts;
}

TEST(RunWarnings, ASecondReplyIsWrongOnlyIfItDiffers) {
  ClusterOutcome twice = ReadsAtFollower("");
  twice.trial_result.calls[0].second_reply = {"c1", "n2", ParseFields(""), AtMs(400)};
  EXPECT_EQ(SeverityOf(WarningsOf({twice}).at(0).kind), transcript::Severity::kAdvice);
  twice.trial_result.calls[0].second_reply_differs = true;
  EXPECT_EQ(SeverityOf(WarningsOf({twice}).at(0).kind), transcript::Severity::kNodeBug);
}

TEST(RunWarnings, ASecondReplyIsExcusedOnlyByARestartSinceTheRequest) {
  ClusterOutcome twice = ReadsAtFollower("");
  twice.trial_result.calls[0].second_reply = {"c1", "n2", ParseFields(""), AtMs(400)};
  EXPECT_THAT(TextsOf({WithFault(twice, cluster::Restart{"n2"}, 300)}), IsEmpty());
  for (const ClusterOutcome& outcome : {twice, WithFault(twice, cluster::Restart{"n2"}, 99),
                                        WithFault(twice, cluster::Restart{"n2"}, 401),
                                        WithFault(twice, cluster::Pause{"n2"}, 300)}) {
    EXPECT_THAT(TextsOf({outcome}), ElementsAre(HasSubstr("1 request got a second reply")));
  }
}

TEST(RunWarnings, AFieldMustBeUntrueInThreeServedRywReads) {
  const ClusterOutcome two = ReadsAtFollower(R"("served_by": "n1")", 2);
  ClusterOutcome third = ReadsAtFollower(R"("served_by": "n1")");
  third.scenario_name = "later";
  EXPECT_THAT(TextsOf({two, third}), ElementsAre(HasSubstr("3 replies have a served_by")));
  EXPECT_THAT(TextsOf({two, third}), ElementsAre(Not(HasSubstr("in later"))));
  ClusterOutcome refused = third, plain_read = third;
  refused.trial_result.calls[0].succeeded = false;
  plain_read.trial_result.calls[0].function = check::Function::kRead;
  EXPECT_THAT(TextsOf({two, refused, plain_read}), IsEmpty());
}

TEST(RunWarnings, ServedByMayNameTheReplierANodeThatSpokeOrNoNode) {
  EXPECT_THAT(TextsOf({ReadsAtFollower(R"("served_by": "n2")", 3)}), IsEmpty());
  EXPECT_THAT(TextsOf({ReadsAtFollower(R"("served_by": "leader")", 3)}), IsEmpty());
  EXPECT_THAT(TextsOf({WithMessage(ReadsAtFollower(R"("served_by": "n1")", 3), {"n1", "n2"})}),
              IsEmpty());
}

TEST(RunWarnings, ARedirectNeedsAMessageOrAReplyFromAnotherNode) {
  ClusterOutcome outcome = ReadsAtFollower(R"("reason": "redirected")", 3);
  EXPECT_THAT(TextsOf({outcome}), ElementsAre(HasSubstr("n2 heard from no other node")));
  EXPECT_THAT(TextsOf({WithMessage(outcome, {"n1", "n2"})}), IsEmpty());
  outcome.trial_result.calls[0].replying_node = "n1";
  EXPECT_THAT(TextsOf({outcome}), IsEmpty());
}

TEST(RunWarnings, ANodeMayServeItsOwnRedirectOnlyAfterAFault) {
  const ClusterOutcome outcome =
      WithMessage(ReadsAtFollower(R"("reason": "redirected", "served_by": "n2")", 3), {"n1", "n2"});
  EXPECT_THAT(TextsOf({WithFault(outcome, cluster::Restart{"n1"}, 201)}),
              ElementsAre(HasSubstr("names the node that was asked")));
  EXPECT_THAT(TextsOf({WithFault(outcome, cluster::Restart{"n1"}, 10)}), IsEmpty());
}

TEST(RunWarnings, WaitedMsMustFitTheTimeOfTheRequestUnlessANodeWasPaused) {
  for (const char* fits : {"-20", "0", "120", "null"}) {
    EXPECT_THAT(TextsOf({ReadsAtFollower(Concat(R"("waited_ms": )", fits), 3)}), IsEmpty());
  }
  for (const char* untrue : {"-21", "121"}) {
    const ClusterOutcome outcome = ReadsAtFollower(Concat(R"("waited_ms": )", untrue), 3);
    EXPECT_THAT(TextsOf({outcome}), ElementsAre(HasSubstr("have a waited_ms")));
    EXPECT_THAT(TextsOf({WithFault(outcome, cluster::Pause{"n2"}, 150)}), IsEmpty());
  }
}

TEST(RunWarnings, AQuarterOfTheLongWaitsMustBeUntrue) {
  const ClusterOutcome untrue = ReadsAtFollower(R"("waited_ms": 500)", 3);
  EXPECT_EQ(TextsOf({untrue, ReadsAtFollower(R"("waited_ms": 50)", 9)}).size(), 1u);
  EXPECT_EQ(TextsOf({untrue, ReadsAtFollower(R"("waited_ms": 50)", 10)}).size(), 0u);
  EXPECT_EQ(TextsOf({untrue, ReadsAtFollower(R"("waited_ms": 20)", 10)}).size(), 1u);
}

}  // namespace
}  // namespace tidemark::run
