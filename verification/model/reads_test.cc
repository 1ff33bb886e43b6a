// Checks that the theorem holds for all executions within the bounds, and that no rule can be left
// out: without any one of them, some execution breaks each half of the theorem. These executions
// are printed.
#include "verification/model/reads.h"

#include <cstdio>
#include <string>

#include "gtest/gtest.h"
#include "verification/model/checker.h"

namespace tidemark::model {
namespace {

constexpr Bounds kTokens{
    .question_kind = QuestionKind::kToken, .max_term = 3, .max_writes = 0, .max_restarts = 0};
constexpr Bounds kReads{
    .question_kind = QuestionKind::kRead, .max_term = 3, .max_writes = 1, .max_restarts = 0};

Bounds WithTerms(Bounds bounds, uint8_t terms) {
  bounds.max_term = terms;
  return bounds;
}

// Returns how many steps it takes to break the theorem; 0 if it holds.
size_t StepsToBreak(const ModelState& start, const Bounds& bounds, OmittedRule without) {
  const CheckResult findings = CheckModel(start, bounds, without);
  std::printf("%s\n", findings.violation.c_str());
  for (const std::string& step : findings.path) std::printf("  %s\n", step.c_str());
  return findings.path.size();
}

TEST(Reads, AreTrueWithAWriteAndARestart) {
  const CheckResult findings =
      CheckModel(BootstrappedState(), {.max_term = 2}, OmittedRule::kNothing);
  EXPECT_EQ(findings.violation, "");
  EXPECT_EQ(findings.state_count, 91'273u);
}

// Here the first entry of each term stands in for writes. Reads are checked in reads_full_test.
TEST(Tokens, AreTrueOfALeaderWhoComesAndGoes) {
  Bounds bounds = kTokens;
  bounds.max_restarts = 1;
  const CheckResult findings = CheckModel(BootstrappedState(), bounds, OmittedRule::kNothing);
  EXPECT_EQ(findings.violation, "");
  EXPECT_EQ(findings.state_count, 292'545u);
}

TEST(Tokens, AreTrueOnceALeadersDiskWasPutBack) {
  EXPECT_EQ(CheckModel(LeaderRolledBackState(), kTokens, OmittedRule::kNothing).violation, "");
}

TEST(Rules, TheTermOfTheMessageThatIsAnswered) {
  EXPECT_EQ(StepsToBreak(BootstrappedState(), kTokens, OmittedRule::kMessageTerm), 9u);
  EXPECT_EQ(StepsToBreak(BootstrappedState(), kReads, OmittedRule::kMessageTerm), 10u);
}

// After a restart a node leads in a later term. Only if its disk was put back can it lead in the
// same term again.
TEST(Rules, TheBootIdOfTheLeaderThatIsAnswered) {
  EXPECT_EQ(StepsToBreak(LeaderRolledBackState(), kTokens, OmittedRule::kBootId), 8u);
  EXPECT_EQ(StepsToBreak(LeaderRolledBackState(), kReads, OmittedRule::kBootId), 9u);
  EXPECT_EQ(StepsToBreak(BootstrappedState(), kTokens, OmittedRule::kBootId), 0u);
}

TEST(Rules, TheTermOfWhoAnswers) {
  EXPECT_EQ(StepsToBreak(BootstrappedState(), kTokens, OmittedRule::kAnswererTerm), 5u);
  EXPECT_EQ(StepsToBreak(BootstrappedState(), WithTerms(kReads, 2), OmittedRule::kAnswererTerm),
            6u);
}

TEST(Rules, ARoundThatBeginsAfterTheQuestion) {
  EXPECT_EQ(StepsToBreak(BootstrappedState(), kTokens, OmittedRule::kNewRound), 4u);
  EXPECT_EQ(StepsToBreak(BootstrappedState(), WithTerms(kReads, 2), OmittedRule::kNewRound), 5u);
}

TEST(Rules, WhatTheTermBeginsWith) {
  EXPECT_EQ(StepsToBreak(BootstrappedState(), kTokens, OmittedRule::kNoOp), 6u);
  EXPECT_EQ(StepsToBreak(BootstrappedState(), WithTerms(kReads, 2), OmittedRule::kNoOp), 6u);
}

constexpr Bounds kFollowerReads{.max_term = 2, .max_rounds_per_term = 1, .asks_at_follower = true};
constexpr Bounds kFollowerTokens{.question_kind = QuestionKind::kToken,
                                 .max_rounds_per_term = 1,
                                 .max_writes = 0,
                                 .asks_at_follower = true};

TEST(AnswersWithoutARound, AreTrueAndNeedEachRule) {
  for (const Bounds& bounds : {kFollowerReads, kFollowerTokens}) {
    EXPECT_EQ(StepsToBreak(BootstrappedState(), bounds, OmittedRule::kNothing), 0u);
    for (const OmittedRule rule :
         {OmittedRule::kNewQuestion, OmittedRule::kSendersState, OmittedRule::kNoOp}) {
      EXPECT_GT(StepsToBreak(BootstrappedState(), bounds, rule), 0u) << static_cast<int>(rule);
    }
  }
}

TEST(AnswersWithoutARound, NeedASenderThatHasWhatItAcknowledged) {
  const Bounds bounds{.max_term = 1, .asks_at_follower = true};
  EXPECT_EQ(StepsToBreak(FollowerRolledBackState(), bounds, OmittedRule::kNothing), 0u);
  EXPECT_EQ(StepsToBreak(FollowerRolledBackState(), bounds, OmittedRule::kAcknowledged), 2u);
}

}  // namespace
}  // namespace tidemark::model
