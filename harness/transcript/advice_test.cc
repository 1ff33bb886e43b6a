// Tests what a failed replay advises, and which changes it keeps for a review.
#include <string>

#include "gtest/gtest.h"
#include "harness/transcript/testing/replay_fixture.h"
#include "harness/transcript/update/pending_update.h"

namespace tidemark::transcript {
namespace {

class ReplayAdviceTest : public ReplayTest {
 protected:
  static constexpr char kExit[] =
      R"({"src": "c1", "dest": "n1", "body": {"type": "exit", "status": 3}})";
  static constexpr char kExitCleanly[] =
      R"({"src": "c1", "dest": "n1", "body": {"type": "exit", "status": 0}})";
  static constexpr char kExited[] = R"({"exit": {"node": "n1", "status": 3}})";
  static constexpr char kExitedCleanly[] = R"({"exit": {"node": "n1", "status": 0}})";
  static constexpr char kIgnored[] =
      R"({"src": "c1", "dest": "n2", "body": {"type": "unknown", "msg_id": 9}})";
  static constexpr char kKill[] = R"({"kill": "n3"})";

  bool FailsWith(const Lines& lines, const std::string& words) {
    EXPECT_EQ(Play(lines), Verdict::kMismatch) << replayed_.text;
    return Printed(words);
  }
};

TEST_F(ReplayAdviceTest, ACrashThatNoUpdateCanFixRemovesTheOlderPendingChanges) {
  options_.keep_pending = true;
  EXPECT_TRUE(FailsWith({kThree, kEcho}, "accept it with"));
  EXPECT_TRUE(PendingOf(path_));
  EXPECT_TRUE(FailsWith({kThree, kRemind, kExit}, "Fix the node"));
  EXPECT_FALSE(PendingOf(path_));
}

TEST_F(ReplayAdviceTest, ACleanExitThatLeavesNoRequestOpenCanBeAccepted) {
  EXPECT_TRUE(FailsWith({kThree, kExitCleanly}, "accept it with: UPDATE"));
  EXPECT_FALSE(Printed("Fix the node"));
  EXPECT_EQ(replayed_.warnings, 0u);
}

TEST_F(ReplayAdviceTest, NoUpdateIsOfferedForACrash) {
  options_.keep_pending = true;
  for (const Lines& lines : {Lines{kThree, kExit}, Lines{kThree, kExit, kExitedCleanly}}) {
    EXPECT_FALSE(FailsWith(lines, "UPDATE"));
    EXPECT_TRUE(Printed("n1 exited with status 3. Fix the node")) << replayed_.text;
    EXPECT_FALSE(Printed("the change")) << replayed_.text;
    EXPECT_FALSE(PendingOf(path_));
  }
}

TEST_F(ReplayAdviceTest, AnUpdateRecordsNoCrashButKeepsOneThatIsTyped) {
  const std::string restart = R"({"restart": "n1"})";
  options_.update = options_.accept_weaker = true;
  EXPECT_EQ(Play({kThree, kExit, kExited, restart, kExit, restart, kExit}), Verdict::kMismatch);
  EXPECT_EQ(replayed_.warnings, 2u);
  for (const std::string line : {":5", ":7"})
    EXPECT_TRUE(Printed(line + ": warning: the change records a crash: n1")) << replayed_.text;
  EXPECT_TRUE(FailsWith({kThree, kExit}, "was not updated"));
  EXPECT_EQ(Play({kThree, kEcho, kEchoOk, kExit, kExited, restart, kEcho}), Verdict::kPassed);
}

TEST_F(ReplayAdviceTest, ARefusedUpdateDescribesTheUsersFile) {
  options_.fail_on_warning = options_.update = true;
  EXPECT_TRUE(FailsWith({kThree, kEcho, kAdvance49, kRemind, kExit}, ":4: this request is not"))
      << replayed_.text;
  EXPECT_TRUE(Printed("n1 exited with status 3. Fix the node")) << replayed_.text;
  EXPECT_FALSE(Printed("expects")) << replayed_.text;

  EXPECT_TRUE(FailsWith({kThree, kEcho, kAdvance49, kRemind, kRemindUnanswered},
                        ":4: this request must stay"))
      << replayed_.text;

  const std::string capture =
      R"({"src": "n1", "dest": "c1", "body": {"msg_id": "$id", "...": "<any>"}})";
  EXPECT_TRUE(FailsWith({kThree, kEcho, capture, kEcho, capture},
                        R"(:3: warning: with the change, "$id" is used nowhere else)"))
      << replayed_.text;
}

TEST_F(ReplayAdviceTest, OnlyAnExitAmongTheChangesWithholdsTheReviewForAnOpenRequest) {
  options_.keep_pending = true;
  EXPECT_TRUE(FailsWith({kThree, kEcho, kIgnored}, "To accept or refuse"));
  EXPECT_FALSE(FailsWith({kThree, kEcho, kIgnored, kExit}, "To accept or refuse"));
  EXPECT_TRUE(Printed("n1 exited with status 3. Fix the node")) << replayed_.text;
}

TEST_F(ReplayAdviceTest, ACleanExitInPlaceOfAnExpectedCrashIsOneChangeThatCanBeAccepted) {
  options_.keep_pending = true;
  EXPECT_TRUE(FailsWith({kThree, kExitCleanly, kExited}, "accept it with: UPDATE"));
  const Pending pending = PendingOf(path_).value_or(Pending());
  EXPECT_EQ(FindChanges(pending.before, pending.after).size(), 1u);
}

// An update would make the transcript expect the crash, and the transcript would still fail.
TEST_F(ReplayAdviceTest, ACrashBeforeAnAnswerCannotBeAcceptedInPlaceOfAnExpectedExit) {
  options_.keep_pending = true;
  EXPECT_FALSE(FailsWith({kThree, kRemind, kExit, kExitedCleanly}, "UPDATE"));
  EXPECT_TRUE(Printed("n1 exited with status 3. Fix the node")) << replayed_.text;
  EXPECT_FALSE(PendingOf(path_));
}

TEST_F(ReplayAdviceTest, AnUpdateThatCannotReachTheEndIsNeitherAdvisedNorWritten) {
  // The reply to the first request has no field for the capture that the second request needs.
  const Lines lines = {
      kThree, kEcho, R"({"src": "n1", "dest": "c1", "body": {"in_reply_to": 1, "index": "$i"}})",
      R"({"src": "c1", "dest": "n1", "body": {"type": "echo", "msg_id": 2, "echo": "$i"}})"};
  EXPECT_FALSE(FailsWith(lines, "If what came is right"));
  options_.update = true;
  EXPECT_TRUE(FailsWith(lines, "was not updated"));
  EXPECT_EQ(Split(*ReadWholeFile(path_)), lines);
}

TEST_F(ReplayAdviceTest, MoreTimeIsAdvisedOnlyIfItBringsAnAnswer) {
  options_.keep_pending = true;
  EXPECT_TRUE(FailsWith({kThree, kIgnored, kRemind}, "To accept or refuse"));
  EXPECT_FALSE(FailsWith({kThree, kIgnored}, "To accept or refuse"));
  EXPECT_FALSE(FailsWith({kThree, kIgnored}, "UPDATE"));
  EXPECT_TRUE(FailsWith({kThree, kRemind}, "To let time pass"));
  const std::string never = R"({"never": {"src": "n1", "dest": "c1", "body": "<any>"}})";
  EXPECT_FALSE(FailsWith({kThree, never, kRemind}, "To let time pass")) << "a forbidden answer";
}

TEST_F(ReplayAdviceTest, OnlyTheExitOfTheAskedNodeExplainsASilence) {
  EXPECT_TRUE(FailsWith({kThree, kRemind, kExit, kExited}, "Before it answered"));
  EXPECT_FALSE(FailsWith({kThree, kIgnored, kExit, kExited}, "Before it answered"));
}

TEST_F(ReplayAdviceTest, OnlyTheHoldOfAWholeNodeIsTakenForThePromptsHold) {
  const std::string hold = R"({"hold": "n2"})";
  EXPECT_TRUE(FailsWith({kThree, hold, kAsk}, "hold_entries"));
  EXPECT_FALSE(FailsWith({kThree, R"({"hold": ["n1", "n2"]})", kAsk}, "hold_entries"));
  options_.update = true;
  EXPECT_TRUE(FailsWith({kThree, hold, kAsk}, "hold_entries"));
  EXPECT_EQ(Play({kThree, hold, kAsk, kEcho, kAskUnanswered}), Verdict::kPassed);
  EXPECT_FALSE(Printed("hold_entries")) << "the update has added no error";
}

TEST_F(ReplayAdviceTest, AWarningDoesNotHideAWorseVerdict) {
  options_.fail_on_warning = true;
  options_.play.command = {dir_.path() + "/missing"};
  EXPECT_EQ(Play({kThree, R"({"redact": {"body": "<any>"}})"}), Verdict::kCannotRun);
  EXPECT_EQ(replayed_.warnings, 1u);
}

TEST_F(ReplayAdviceTest, AWarningRefusesOnlyAnUpdateThatWouldChangeTheFile) {
  options_.fail_on_warning = options_.update = true;
  EXPECT_TRUE(FailsWith({kThree, kEcho, kKill}, "was not updated"));
  EXPECT_FALSE(FailsWith({kThree, kEcho, kEchoOk, kKill}, "was not updated"));
}

TEST_F(ReplayAdviceTest, AdviceStopsAnUpdateOnlyWithTheFlag) {
  options_.update = true;
  const std::string delay = R"({"delay_ms": 5})";
  EXPECT_EQ(Play({kThree, kEcho, delay}), Verdict::kPassed);
  EXPECT_EQ(replayed_.warnings, 1u);
  EXPECT_EQ(Split(*ReadWholeFile(path_)), (Lines{kThree, kEcho, kEchoOk, delay}));
  options_.fail_on_warning = true;
  EXPECT_TRUE(FailsWith({kThree, kEcho, delay}, "was not updated"));
  EXPECT_EQ(Updated({kThree, kEcho}), (Lines{kThree, kEcho, kEchoOk}));
}

TEST_F(ReplayAdviceTest, AnUpdateThatAddsAnErrorAfterAHoldMentionsThePromptsHold) {
  options_.update = true;
  const std::string refused =
      R"({"src": "c1", "dest": "n1", "body": {"type": "remind", "msg_id": 1, "as": "error"}})";
  EXPECT_EQ(Play({kThree, R"({"hold": "n2"})", refused, kAsk, kAskUnanswered}), Verdict::kPassed);
  EXPECT_TRUE(Printed("hold_entries")) << replayed_.text;
}

}  // namespace
}  // namespace tidemark::transcript
