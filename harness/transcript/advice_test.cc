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
    EXPECT_EQ(Play(lines), ReplayVerdict::kMismatch) << result_.report_text;
    return OutputContains(words);
  }
};

TEST_F(ReplayAdviceTest, ACrashThatNoUpdateCanFixRemovesTheOlderPendingChanges) {
  options_.saves_pending_update = true;
  EXPECT_TRUE(FailsWith({kStartThreeNodes, kEcho}, "accept it with"));
  EXPECT_TRUE(LoadPendingUpdate(path_));
  EXPECT_TRUE(FailsWith({kStartThreeNodes, kRemind, kExit}, "Fix the node"));
  EXPECT_FALSE(LoadPendingUpdate(path_));
}

TEST_F(ReplayAdviceTest, ACleanExitThatLeavesNoRequestOpenCanBeAccepted) {
  EXPECT_TRUE(FailsWith({kStartThreeNodes, kExitCleanly}, "accept it with: UPDATE"));
  EXPECT_FALSE(OutputContains("Fix the node"));
  EXPECT_EQ(result_.warning_count, 0u);
}

TEST_F(ReplayAdviceTest, NoUpdateIsOfferedForACrash) {
  options_.saves_pending_update = true;
  for (const Lines& lines :
       {Lines{kStartThreeNodes, kExit}, Lines{kStartThreeNodes, kExit, kExitedCleanly}}) {
    EXPECT_FALSE(FailsWith(lines, "UPDATE"));
    EXPECT_TRUE(OutputContains("n1 exited with status 3. Fix the node")) << result_.report_text;
    EXPECT_FALSE(OutputContains("the change")) << result_.report_text;
    EXPECT_FALSE(LoadPendingUpdate(path_));
  }
}

TEST_F(ReplayAdviceTest, AnUpdateRecordsNoCrashButKeepsOneThatIsTyped) {
  const std::string restart = R"({"restart": "n1"})";
  options_.is_update = options_.accept_weaker = true;
  EXPECT_EQ(Play({kStartThreeNodes, kExit, kExited, restart, kExit, restart, kExit}),
            ReplayVerdict::kMismatch);
  EXPECT_EQ(result_.warning_count, 2u);
  for (const std::string line : {":5", ":7"}) {
    EXPECT_TRUE(OutputContains(line + ": warning: the change records a crash: n1"))
        << result_.report_text;
  }
  EXPECT_TRUE(FailsWith({kStartThreeNodes, kExit}, "was not updated"));
  EXPECT_EQ(Play({kStartThreeNodes, kEcho, kEchoOk, kExit, kExited, restart, kEcho}),
            ReplayVerdict::kPassed);
}

TEST_F(ReplayAdviceTest, ARefusedUpdateDescribesTheUsersFile) {
  options_.fail_on_warning = options_.is_update = true;
  EXPECT_TRUE(
      FailsWith({kStartThreeNodes, kEcho, kAdvance49, kRemind, kExit}, ":4: this request is not"))
      << result_.report_text;
  EXPECT_TRUE(OutputContains("n1 exited with status 3. Fix the node")) << result_.report_text;
  EXPECT_FALSE(OutputContains("expects")) << result_.report_text;

  EXPECT_TRUE(FailsWith({kStartThreeNodes, kEcho, kAdvance49, kRemind, kRemindUnanswered},
                        ":4: this request must stay"))
      << result_.report_text;

  const std::string capture =
      R"({"src": "n1", "dest": "c1", "body": {"msg_id": "$id", "...": "<any>"}})";
  EXPECT_TRUE(FailsWith({kStartThreeNodes, kEcho, capture, kEcho, capture},
                        R"(:3: warning: with the change, "$id" is used nowhere else)"))
      << result_.report_text;
}

TEST_F(ReplayAdviceTest, OnlyAnExitAmongTheChangesWithholdsTheReviewForAnOpenRequest) {
  options_.saves_pending_update = true;
  EXPECT_TRUE(FailsWith({kStartThreeNodes, kEcho, kIgnored}, "To accept or refuse"));
  EXPECT_FALSE(FailsWith({kStartThreeNodes, kEcho, kIgnored, kExit}, "To accept or refuse"));
  EXPECT_TRUE(OutputContains("n1 exited with status 3. Fix the node")) << result_.report_text;
}

TEST_F(ReplayAdviceTest, ACleanExitInPlaceOfAnExpectedCrashIsOneChangeThatCanBeAccepted) {
  options_.saves_pending_update = true;
  EXPECT_TRUE(FailsWith({kStartThreeNodes, kExitCleanly, kExited}, "accept it with: UPDATE"));
  const PendingUpdate pending = LoadPendingUpdate(path_).value_or(PendingUpdate());
  EXPECT_EQ(FindChanges(pending.old_text, pending.new_text).size(), 1u);
}

// An update would make the transcript expect the crash, and the transcript would still fail.
TEST_F(ReplayAdviceTest, ACrashBeforeAnAnswerCannotBeAcceptedInPlaceOfAnExpectedExit) {
  options_.saves_pending_update = true;
  EXPECT_FALSE(FailsWith({kStartThreeNodes, kRemind, kExit, kExitedCleanly}, "UPDATE"));
  EXPECT_TRUE(OutputContains("n1 exited with status 3. Fix the node")) << result_.report_text;
  EXPECT_FALSE(LoadPendingUpdate(path_));
}

TEST_F(ReplayAdviceTest, AnUpdateThatCannotReachTheEndIsNeitherAdvisedNorWritten) {
  // The reply to the first request has no field for the capture that the second request needs.
  const Lines lines = {
      kStartThreeNodes, kEcho,
      R"({"src": "n1", "dest": "c1", "body": {"in_reply_to": 1, "index": "$i"}})",
      R"({"src": "c1", "dest": "n1", "body": {"type": "echo", "msg_id": 2, "echo": "$i"}})"};
  EXPECT_FALSE(FailsWith(lines, "If what came is right"));
  options_.is_update = true;
  EXPECT_TRUE(FailsWith(lines, "was not updated"));
  EXPECT_EQ(Split(*ReadWholeFile(path_)), lines);
}

TEST_F(ReplayAdviceTest, MoreTimeIsAdvisedOnlyIfItBringsAnAnswer) {
  options_.saves_pending_update = true;
  EXPECT_TRUE(FailsWith({kStartThreeNodes, kIgnored, kRemind}, "To accept or refuse"));
  EXPECT_FALSE(FailsWith({kStartThreeNodes, kIgnored}, "To accept or refuse"));
  EXPECT_FALSE(FailsWith({kStartThreeNodes, kIgnored}, "UPDATE"));
  EXPECT_TRUE(FailsWith({kStartThreeNodes, kRemind}, "To let time pass"));
  const std::string never = R"({"never": {"src": "n1", "dest": "c1", "body": "<any>"}})";
  EXPECT_FALSE(FailsWith({kStartThreeNodes, never, kRemind}, "To let time pass"))
      << "a forbidden answer";
}

TEST_F(ReplayAdviceTest, OnlyTheExitOfTheAskedNodeExplainsASilence) {
  EXPECT_TRUE(FailsWith({kStartThreeNodes, kRemind, kExit, kExited}, "Before it answered"));
  EXPECT_FALSE(FailsWith({kStartThreeNodes, kIgnored, kExit, kExited}, "Before it answered"));
}

TEST_F(ReplayAdviceTest, OnlyTheHoldOfAWholeNodeIsTakenForThePromptsHold) {
  const std::string hold = R"({"hold": "n2"})";
  EXPECT_TRUE(FailsWith({kStartThreeNodes, hold, kAsk}, "hold_entries"));
  EXPECT_FALSE(FailsWith({kStartThreeNodes, R"({"hold": ["n1", "n2"]})", kAsk}, "hold_entries"));
  options_.is_update = true;
  EXPECT_TRUE(FailsWith({kStartThreeNodes, hold, kAsk}, "hold_entries"));
  EXPECT_EQ(Play({kStartThreeNodes, hold, kAsk, kEcho, kAskUnanswered}), ReplayVerdict::kPassed);
  EXPECT_FALSE(OutputContains("hold_entries")) << "the update has added no error";
}

TEST_F(ReplayAdviceTest, AWarningDoesNotHideAWorseVerdict) {
  options_.fail_on_warning = true;
  options_.play_options.node_command = {dir_.path() + "/missing"};
  EXPECT_EQ(Play({kStartThreeNodes, R"({"redact": {"body": "<any>"}})"}),
            ReplayVerdict::kCannotRun);
  EXPECT_EQ(result_.warning_count, 1u);
}

TEST_F(ReplayAdviceTest, AWarningRefusesOnlyAnUpdateThatWouldChangeTheFile) {
  options_.fail_on_warning = options_.is_update = true;
  EXPECT_TRUE(FailsWith({kStartThreeNodes, kEcho, kKill}, "was not updated"));
  EXPECT_FALSE(FailsWith({kStartThreeNodes, kEcho, kEchoOk, kKill}, "was not updated"));
}

TEST_F(ReplayAdviceTest, AdviceStopsAnUpdateOnlyWithTheFlag) {
  options_.is_update = true;
  const std::string delay = R"({"delay_ms": 5})";
  EXPECT_EQ(Play({kStartThreeNodes, kEcho, delay}), ReplayVerdict::kPassed);
  EXPECT_EQ(result_.warning_count, 1u);
  EXPECT_EQ(Split(*ReadWholeFile(path_)), (Lines{kStartThreeNodes, kEcho, kEchoOk, delay}));
  options_.fail_on_warning = true;
  EXPECT_TRUE(FailsWith({kStartThreeNodes, kEcho, delay}, "was not updated"));
  EXPECT_EQ(UpdateAndReplay({kStartThreeNodes, kEcho}), (Lines{kStartThreeNodes, kEcho, kEchoOk}));
}

TEST_F(ReplayAdviceTest, AnUpdateThatAddsAnErrorAfterAHoldMentionsThePromptsHold) {
  options_.is_update = true;
  const std::string refused =
      R"({"src": "c1", "dest": "n1", "body": {"type": "remind", "msg_id": 1, "as": "error"}})";
  EXPECT_EQ(Play({kStartThreeNodes, R"({"hold": "n2"})", refused, kAsk, kAskUnanswered}),
            ReplayVerdict::kPassed);
  EXPECT_TRUE(OutputContains("hold_entries")) << result_.report_text;
}

}  // namespace
}  // namespace tidemark::transcript
