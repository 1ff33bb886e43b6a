// Updates of whole transcripts: what is written, what is left as it is, and what is said about it.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "cluster/testing/fake_node_path.h"
#include "common/base/concat.h"
#include "common/text/whole_file.h"
#include "gtest/gtest.h"
#include "harness/transcript/replay.h"
#include "harness/transcript/testing/replay_fixture.h"
#include "harness/transcript/update/pending_update.h"

namespace tidemark::transcript {
namespace {

TEST_F(ReplayTest, ATranscriptThatExpectsNothingFails) {
  const std::string start = R"({"note": "to be written"})";
  for (const Lines& lines :
       {Lines{}, Lines{start}, Lines{kStartThreeNodes}, Lines{kStartThreeNodes, kAdvance50}}) {
    EXPECT_EQ(Play(lines), ReplayVerdict::kMismatch) << lines.size();
    EXPECT_TRUE(OutputContains("the transcript expects no message")) << result_.report_text;
    options_.is_update = true;
    EXPECT_EQ(Play(lines), ReplayVerdict::kMismatch) << lines.size();
    options_.is_update = false;
  }
}

// The versions of a node that uses the time of day, and the order in which nodes answer, are
// different in each run.
TEST_F(ReplayTest, AnUpdateInRealTimeExpectsOnlyWhatEachRunHas) {
  options_.play_options.uses_real_clock = true;
  options_.play_options.match_mode = MatchMode::kJson;
  const char kNode[] =
      R"(read -r l; echo '{"src":"n1","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}'; )"
      R"(read -r l; read -r l; )"
      R"(echo '{"src":"n1","dest":"c1","body":{"type":"id","in_reply_to":1,"id":'$$'}}'; )"
      R"(echo '{"src":"n1","dest":"c1","body":{"type":"id","in_reply_to":2}}'; read -r l)";
  options_.play_options.node_command = {"sh", "-c", kNode};
  const char kFirst[] = R"({"src": "c1", "dest": "n1", "body": {"type": "new", "msg_id": 1}})";
  const char kSecond[] = R"({"src": "c1", "dest": "n1", "body": {"type": "new", "msg_id": 2}})";
  const Lines lines = {R"({"start": ["n1"]})", kFirst, kSecond};
  const Lines updated = UpdateAndReplay(lines);
  ASSERT_EQ(updated.size(), 6);
  EXPECT_EQ(updated[3], R"({"any_order": true})");
  EXPECT_EQ(
      updated[4],
      R"({"src": "n1", "dest": "c1", "body": {"type": "id", "in_reply_to": 1, "id": "<any>"}})");
  EXPECT_EQ(updated[5], R"({"src":"n1","dest":"c1","body":{"type":"id","in_reply_to":2}})");
}

// What a failing replay keeps for a review must pass in the next run as well.
TEST_F(ReplayTest, PendingChangesInRealTimeExpectOnlyWhatEachRunHas) {
  options_.play_options.uses_real_clock = true;
  options_.play_options.match_mode = MatchMode::kJson;
  options_.saves_pending_update = true;
  options_.play_options.node_command = {
      "sh", "-c",
      R"(read -r l; echo '{"src":"n1","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}'; )"
      R"(read -r l; echo '{"src":"n1","dest":"c1","body":{"in_reply_to":1,"id":'$$'}}'; read -r l)"};
  EXPECT_EQ(Play({R"({"start": ["n1"]})", kEcho}), ReplayVerdict::kMismatch);
  EXPECT_EQ(result_.report_text.find("\"id\":"), result_.report_text.rfind("\"id\":"))
      << result_.report_text;
  const std::optional<PendingUpdate> pending = LoadPendingUpdate(path_);
  ASSERT_TRUE(pending);
  ASSERT_EQ(ApplyDecisions(*pending, {Decision::kAccept}), absl::OkStatus());
  EXPECT_EQ(ReplayFile(path_, options_).verdict, ReplayVerdict::kPassed) << *ReadWholeFile(path_);
}

TEST_F(ReplayTest, AFloodIsNotWrittenDown) {
  options_.is_update = true;
  const std::string flood =
      R"({"src": "c1", "dest": "n1", "body": {"type": "flood", "msg_id": 1, "lines": 5000, "bytes": 1}})";
  for (const bool real : {false, true}) {
    options_.play_options.uses_real_clock = real;
    EXPECT_EQ(Play({kStartThreeNodes, flood}), ReplayVerdict::kMismatch);
    EXPECT_TRUE(OutputContains("messages that no line expects came after line 2"))
        << result_.report_text;
    EXPECT_EQ(Split(*ReadWholeFile(path_)).size(), 2u);
  }
}

// This node answers in another way from its third start on.
TEST_F(ReplayTest, AnUpdateGoesOnUntilSoManyRunsAgree) {
  options_.play_options.uses_real_clock = true;
  options_.play_options.match_mode = MatchMode::kJson;
  options_.required_passes = 3;
  const std::string starts = dir_.path() + "/starts";
  options_.play_options.node_command = {
      "sh", "-c",
      Concat(
          R"(echo >>)", starts, R"(; n=$(wc -l <)", starts, R"(); read -r l; )",
          R"(echo '{"src":"n1","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}'; )",
          R"(read -r l; echo '{"src":"n1","dest":"c1","body":{"in_reply_to":1,"n":'$((n / 3))'}}')",
          "; read -r l")};
  const Lines updated = UpdateAndReplay({R"({"start": ["n1"]})", kEcho});
  ASSERT_EQ(updated.size(), 3);
  EXPECT_EQ(updated[2], R"({"src": "n1", "dest": "c1", "body": {"in_reply_to": 1, "n": "<any>"}})");
}

TEST_F(ReplayTest, AnUpdateThatNeverSettlesShowsTheLineThatChanged) {
  options_.is_update = true;
  options_.play_options.node_command = {"sh", "-c", R"(exec "$0" "$@" --pid=$$)",
                                        cluster::FakeNodePath()};
  EXPECT_EQ(Play({R"({"start": ["n1"]})",
                  R"({"src": "c1", "dest": "n1", "body": {"type": "start", "msg_id": 1}})"}),
            ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains(R"(different answers in each run, the last time {"src": "n1")"))
      << result_.report_text;
}

TEST_F(ReplayTest, ARequestIsSentAgainUntilItsAnswerIsTheExpectedOne) {
  const char kGossip[] =
      R"({"src": "c1", "dest": "n2", "body": {"type": "gossip", "msg_id": 1, "every_ms": 100}})";
  const char kGossipOk[] = R"({"src": "n2", "dest": "c1", "body": "<any>"})";
  const char kHeard[] = R"({"src": "c1", "dest": "n1", "body": {"type": "heard", "msg_id": 2}})";
  const char kHeardTwo[] =
      R"({"src": "n1", "dest": "c1", "body": {"type": "heard_ok", "in_reply_to": 2, "msg_id": "<2..>", "gossip": 2}})";
  const Lines lines = {kStartThreeNodes, kGossip, kGossipOk, R"({"retry_ms": 500})",
                       kHeard,           "",      kHeardTwo};
  EXPECT_EQ(Play(lines), ReplayVerdict::kPassed) << result_.report_text;
  EXPECT_EQ(UpdateAndReplay(lines), lines);
  Lines impatient = lines;
  impatient[3] = R"({"retry_ms": 100})";
  EXPECT_EQ(Play(impatient), ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains(":7: a different message came (at 1") &&
              OutputContains("body.gossip: expected 2, got 0"))
      << result_.report_text;
}

TEST_F(ReplayTest, AnUpdateWritesWhatCame) {
  EXPECT_EQ(
      UpdateAndReplay(
          {kStartThreeNodes, "", kEcho, R"({"note": "n"})", kRemind, kAdvance50, "", kEcho}),
      (Lines{
          kStartThreeNodes, "", kEcho, kEchoOk, R"({"note": "n"})", kRemind, kAdvance50,
          R"({"src": "n1", "dest": "c1", "body": {"type": "remind_ok", "in_reply_to": 3, "msg_id": 2, "echo": 1, "at_ms": 50}})",
          "", kEcho,
          R"({"src": "n1", "dest": "c1", "body": {"type": "echo_ok", "in_reply_to": 1, "msg_id": 3, "echo": 5}})"}));
}

TEST_F(ReplayTest, AnUpdateReplacesAndRemoves) {
  EXPECT_EQ(
      UpdateAndReplay({kStartThreeNodes, kRemindOk, kEcho, kAskOk, "", kRemindOk, kAsk}),
      (Lines{
          kStartThreeNodes, kEcho, kEchoOk, "", kAsk,
          R"({"src": "n1", "dest": "c1", "body": {"type": "ask_ok", "in_reply_to": 2, "msg_id": 2, "echo": "q", "answered_by": "n2", "at_ms": 2}})"}));
}

// Follows the recipe, with inputs only. Every request gets its answer.
TEST_F(ReplayTest, AnUpdateLetsTimeRunOnUntilAllIsAnswered) {
  EXPECT_EQ(
      UpdateAndReplay({kStartThreeNodes, kRemind, kAsk}),
      (Lines{
          kStartThreeNodes, kRemind, kAsk, kAskOk,
          R"({"src": "n1", "dest": "c1", "body": {"type": "remind_ok", "in_reply_to": 3, "msg_id": 2, "echo": 1, "at_ms": 50}})"}));
}

TEST_F(ReplayTest, AnUpdateSaysWhatIsNotAnsweredAndWritesNothing) {
  options_.is_update = true;
  const std::string nobody =
      R"({"src": "c1", "dest": "n1", "body": {"type": "ask", "msg_id": 2, "peer": "n9", "echo": "q"}})";
  EXPECT_EQ(Play({kStartThreeNodes, nobody, kEcho}), ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains(":2: this request is not answered") &&
              OutputContains("was not updated"))
      << result_.report_text;
  EXPECT_EQ(Split(*ReadWholeFile(path_)), (Lines{kStartThreeNodes, nobody, kEcho}));
  EXPECT_FALSE(OutputContains("To let time pass"))
      << "an update has done that: " << result_.report_text;
  options_.is_update = false;
  EXPECT_EQ(
      Play(
          {kStartThreeNodes, nobody, kEcho,
           R"({"src": "n1", "dest": "n9", "body": {"type": "question", "echo": "q", "client": "c1", "client_msg_id": 2}})",
           kEchoOk, kAskUnanswered}),
      ReplayVerdict::kPassed)
      << result_.report_text;
}

// Otherwise the update would wait for a minute and write down everything that nodes say to each
// other in that time.
TEST_F(ReplayTest, WhatTheDeadWereAskedIsNotWaitedFor) {
  options_.is_update = true;
  EXPECT_EQ(Play({kStartThreeNodes, kEcho, kEchoOk, kRemind, R"({"kill": "n1"})"}),
            ReplayVerdict::kMismatch);
  EXPECT_TRUE(
      OutputContains(":4: this request is not answered by the end of the transcript (at 0 ms)"))
      << result_.report_text;
}

// Only the author knows what that peer would answer.
TEST_F(ReplayTest, TimeDoesNotRunOnWhereAPeerThatIsPlayedWasSpokenTo) {
  options_.is_update = true;
  const std::string one = R"({"start": ["n1"], "nodes": ["n1", "n2"]})";
  EXPECT_EQ(Play({one, kAsk, kRemind}), ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains("This transcript plays n2.")) << result_.report_text;
  options_.is_update = false;
  options_.saves_pending_update = true;
  EXPECT_EQ(Play({one, kAsk, kRemind}), ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains("To accept or refuse the changes")) << result_.report_text;
  ASSERT_EQ(ApplyDecisions(LoadPendingUpdate(path_).value_or(PendingUpdate()), {Decision::kAccept}),
            absl::OkStatus());
  EXPECT_EQ(
      Split(*ReadWholeFile(path_)),
      (Lines{
          one, kAsk,
          R"({"src": "n1", "dest": "n2", "body": {"type": "question", "echo": "q", "client": "c1", "client_msg_id": 2}})",
          kRemind}));
}

TEST_F(ReplayTest, WhatIsMeantToBeUnansweredIsNotWaitedFor) {
  const Lines lines = {kStartThreeNodes, kRemind, kEcho, kEchoOk, kAdvance49, kRemindUnanswered};
  EXPECT_EQ(UpdateAndReplay(lines), lines);
}

TEST_F(ReplayTest, AnUpdatePrintsItsDiff) {
  options_.is_update = true;
  EXPECT_EQ(Play({kStartThreeNodes, kEcho, kRemindOk}), ReplayVerdict::kPassed)
      << result_.report_text;
  EXPECT_EQ(result_.report_text, "updated " + path_ +
                                     ". Check each changed line, because the test now expects it:\n"
                                     "  -3  " +
                                     kRemindOk + "\n  +3  " + kEchoOk + "\n");
}

TEST_F(ReplayTest, AnUpdateOfWhatPassesChangesNothing) {
  const Lines lines = {kStartThreeNodes, kEcho, kEchoOk};
  EXPECT_EQ(UpdateAndReplay(lines), lines);
}

TEST_F(ReplayTest, WhatNoTranscriptCanExpectIsNotWritten) {
  const Lines lines = {kStartThreeNodes,
                       R"({"src": "c1", "dest": "n1", "body": {"type": "say", "line": "oops"}})"};
  options_.is_update = true;
  EXPECT_EQ(Play(lines), ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains("oops")) << result_.report_text;
  EXPECT_EQ(Split(*ReadWholeFile(path_)), lines);
}

TEST_F(ReplayTest, AnUpdateAwaitsTheRepeatOfARequestThatARestartHasLost) {
  const Lines lines = UpdateAndReplay(
      {kStartThreeNodes, kRemind, R"({"restart": "n1"})", kRemind, kRemindUnanswered});
  EXPECT_EQ(std::ranges::count(lines, std::string(kRemindOk)), 1);
}

TEST_F(ReplayTest, ARestartExcusesNoRequestThatIsSentAfterIt) {
  const std::string restart = R"({"restart": "n1"})", excuse = R"({"unanswered": "killed"})";
  EXPECT_EQ(Play({kStartThreeNodes, kEcho, kEchoOk, kRemind, restart, excuse}),
            ReplayVerdict::kPassed);
  EXPECT_EQ(Play({kStartThreeNodes, kEcho, kEchoOk, restart, kRemind, excuse}),
            ReplayVerdict::kMismatch);
}

}  // namespace
}  // namespace tidemark::transcript
