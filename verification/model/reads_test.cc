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

constexpr Bounds kTokens{.asks = Asks::kToken, .terms = 3, .writes = 0, .restarts = 0};
constexpr Bounds kReads{.asks = Asks::kRead, .terms = 3, .writes = 1, .restarts = 0};

Bounds WithTerms(Bounds bounds, uint8_t terms) {
  bounds.terms = terms;
  return bounds;
}

// Returns how many steps it takes to break the theorem; 0 if it holds.
size_t StepsToBreak(const State& start, const Bounds& bounds, Without without) {
  const Findings findings = Check(start, bounds, without);
  std::printf("%s\n", findings.broken.c_str());
  for (const std::string& step : findings.path) std::printf("  %s\n", step.c_str());
  return findings.path.size();
}

TEST(Reads, AreTrueWithAWriteAndARestart) {
  const Findings findings = Check(Bootstrapped(), {.terms = 2}, Without::kNothing);
  EXPECT_EQ(findings.broken, "");
  EXPECT_EQ(findings.states, 91'273u);
}

// Here the first entry of each term stands in for writes. Reads are checked in reads_full_test.
TEST(Tokens, AreTrueOfALeaderWhoComesAndGoes) {
  Bounds bounds = kTokens;
  bounds.restarts = 1;
  const Findings findings = Check(Bootstrapped(), bounds, Without::kNothing);
  EXPECT_EQ(findings.broken, "");
  EXPECT_EQ(findings.states, 292'545u);
}

TEST(Tokens, AreTrueOnceALeadersDiskWasPutBack) {
  EXPECT_EQ(Check(PutBack(), kTokens, Without::kNothing).broken, "");
}

TEST(Rules, TheTermOfTheMessageThatIsAnswered) {
  EXPECT_EQ(StepsToBreak(Bootstrapped(), kTokens, Without::kMessageTerm), 9u);
  EXPECT_EQ(StepsToBreak(Bootstrapped(), kReads, Without::kMessageTerm), 10u);
}

// After a restart a node leads in a later term. Only if its disk was put back can it lead in the
// same term again.
TEST(Rules, TheBootIdOfTheLeaderThatIsAnswered) {
  EXPECT_EQ(StepsToBreak(PutBack(), kTokens, Without::kBootId), 8u);
  EXPECT_EQ(StepsToBreak(PutBack(), kReads, Without::kBootId), 9u);
  EXPECT_EQ(StepsToBreak(Bootstrapped(), kTokens, Without::kBootId), 0u);
}

TEST(Rules, TheTermOfWhoAnswers) {
  EXPECT_EQ(StepsToBreak(Bootstrapped(), kTokens, Without::kAnswererTerm), 5u);
  EXPECT_EQ(StepsToBreak(Bootstrapped(), WithTerms(kReads, 2), Without::kAnswererTerm), 6u);
}

TEST(Rules, ARoundThatBeginsAfterTheQuestion) {
  EXPECT_EQ(StepsToBreak(Bootstrapped(), kTokens, Without::kNewRound), 4u);
  EXPECT_EQ(StepsToBreak(Bootstrapped(), WithTerms(kReads, 2), Without::kNewRound), 5u);
}

TEST(Rules, WhatTheTermBeginsWith) {
  EXPECT_EQ(StepsToBreak(Bootstrapped(), kTokens, Without::kNoOp), 6u);
  EXPECT_EQ(StepsToBreak(Bootstrapped(), WithTerms(kReads, 2), Without::kNoOp), 6u);
}

constexpr Bounds kFollowerReads{.terms = 2, .rounds = 1, .at_follower = true};
constexpr Bounds kFollowerTokens{
    .asks = Asks::kToken, .rounds = 1, .writes = 0, .at_follower = true};

TEST(AnswersWithoutARound, AreTrueAndNeedEachRule) {
  for (const Bounds& bounds : {kFollowerReads, kFollowerTokens}) {
    EXPECT_EQ(StepsToBreak(Bootstrapped(), bounds, Without::kNothing), 0u);
    for (const Without rule : {Without::kNewQuestion, Without::kSendersState, Without::kNoOp}) {
      EXPECT_GT(StepsToBreak(Bootstrapped(), bounds, rule), 0u) << static_cast<int>(rule);
    }
  }
}

TEST(AnswersWithoutARound, NeedASenderThatHasWhatItAcknowledged) {
  const Bounds bounds{.terms = 1, .at_follower = true};
  EXPECT_EQ(StepsToBreak(FollowerRolledBack(), bounds, Without::kNothing), 0u);
  EXPECT_EQ(StepsToBreak(FollowerRolledBack(), bounds, Without::kAcknowledged), 2u);
}

}  // namespace
}  // namespace tidemark::model
