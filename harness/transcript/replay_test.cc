// Plays whole transcripts against fake nodes: which pass, which fail, and what is reported.
#include "harness/transcript/replay.h"

#include <unistd.h>

#include <string>
#include <vector>

#include "common/base/concat.h"
#include "common/text/whole_file.h"
#include "gtest/gtest.h"
#include "harness/transcript/jobs.h"
#include "harness/transcript/testing/replay_fixture.h"

namespace tidemark::transcript {
namespace {

TEST_F(ReplayTest, WhatComesAsExpectedPasses) {
  EXPECT_EQ(Play({kStartThreeNodes, kEcho, kEchoOk}), ReplayVerdict::kPassed)
      << result_.report_text;
  EXPECT_EQ(result_.report_text, "");
}

TEST_F(ReplayTest, WithoutAStartTheTranscriptInitialises) {
  EXPECT_EQ(
      Play(
          {R"({"src":"c0","dest":"n1","body":{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n1","n2"]}})",
           kAsk,  // for a peer that the transcript plays
           R"({"src": "n1", "dest": "c0", "body": {"type": "init_ok", "in_reply_to": 1, "msg_id": 0}})",
           R"({"src": "n1", "dest": "n2", "body": {"type": "question", "echo": "q", "client": "c1", "client_msg_id": 2}})",
           R"({"src": "n2", "dest": "n1", "body": {"type": "answer", "echo": "q", "client": "c1", "client_msg_id": 2}})",
           R"({"src": "n1", "dest": "c1", "body": {"type": "ask_ok", "in_reply_to": 2, "msg_id": 1, "echo": "q", "answered_by": "n2", "at_ms": 0}})"}),
      ReplayVerdict::kPassed)
      << result_.report_text;
}

TEST_F(ReplayTest, AWrongExpectationFailsAndIsShown) {
  std::string wrong = kEchoOk;
  wrong.replace(wrong.find("\"echo\": 5"), 9, "\"echo\": 6");
  EXPECT_EQ(Play({kStartThreeNodes, "", kEcho, wrong}), ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains(path_ + ":4: a different message came (at 0 ms)"))
      << result_.report_text;
  EXPECT_TRUE(OutputContains("body.echo: expected 6, got 5")) << result_.report_text;
  EXPECT_TRUE(OutputContains(std::string("     0 ms → ") + kEcho)) << result_.report_text;
  EXPECT_TRUE(OutputContains("UPDATE " + path_)) << result_.report_text;
}

TEST_F(ReplayTest, InBytesSpellingCounts) {
  const std::string respelled =
      R"({"src":"n1","dest":"c1","body":{"type":"echo_ok","in_reply_to":1,"msg_id":1,"echo":5}})";
  EXPECT_EQ(Play({kStartThreeNodes, kEcho, respelled}), ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains("the texts differ from byte 8 on")) << result_.report_text;
  options_.play_options.match_mode = MatchMode::kJson;
  EXPECT_EQ(Play({kStartThreeNodes, kEcho, respelled}), ReplayVerdict::kPassed)
      << result_.report_text;
}

TEST_F(ReplayTest, AnExpectedLineIsWaitedFor) {
  EXPECT_EQ(Play({kStartThreeNodes, kRemind, kRemindOk}), ReplayVerdict::kPassed)
      << result_.report_text;
  EXPECT_EQ(Play({kStartThreeNodes, kAsk, kAskOk}), ReplayVerdict::kPassed) << result_.report_text;
}

TEST_F(ReplayTest, NothingCame) {
  EXPECT_EQ(Play({kStartThreeNodes, kRemindOk}), ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains(":2: no message came (at 60000 ms)")) << result_.report_text;
}

TEST_F(ReplayTest, NothingIsWaitedForIfNoNodeRuns) {
  EXPECT_EQ(Play({R"({"start": ["n1"]})", kAdvance50, R"({"kill": "n1"})", kEchoOk}),
            ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains(":4: no message came (at 50 ms)")) << result_.report_text;
}

TEST_F(ReplayTest, OutputThatIsNoMessageIsCalledSo) {
  const std::string say =
      R"({"src": "c1", "dest": "n1", "body": {"type": "say", "msg_id": 1, "line": "got an echo"}})";
  EXPECT_EQ(Play({kStartThreeNodes, say, kEchoOk}), ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains("  actual    got an echo\n")) << result_.report_text;
  EXPECT_TRUE(OutputContains("a node may print only messages")) << result_.report_text;
}

TEST_F(ReplayTest, WhatComesAfterAnAdvanceMayBeExpected) {
  EXPECT_EQ(Play({kStartThreeNodes, kRemind, kAdvance50, R"({"heal": true})", kRemindOk}),
            ReplayVerdict::kPassed)
      << result_.report_text;
}

TEST_F(ReplayTest, AnInputAfterAnAdvanceProvesSilence) {
  EXPECT_EQ(Play({kStartThreeNodes, kRemind, kAdvance49, kEcho, kEchoOk, kRemindUnanswered}),
            ReplayVerdict::kPassed)
      << result_.report_text;
  EXPECT_EQ(Play({kStartThreeNodes, kRemind, kAdvance50, kEcho, kEchoOk}),
            ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains(":4: an unexpected message came before this line"))
      << result_.report_text;
}

TEST_F(ReplayTest, InputsInARowPoolTheirReplies) {
  EXPECT_EQ(Play({kStartThreeNodes, kEcho, R"({"note": "and"})", kRemind, kEchoOk, kAdvance49,
                  kRemindUnanswered}),
            ReplayVerdict::kPassed)
      << result_.report_text;
}

TEST_F(ReplayTest, AtTheEndNothingMayBeLeft) {
  EXPECT_EQ(Play({kStartThreeNodes, kEcho}), ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains(":2: an unexpected message came at the end")) << result_.report_text;
}

TEST_F(ReplayTest, ARequestWithoutAnAnswerFails) {
  EXPECT_EQ(Play({kStartThreeNodes, kEcho, kEchoOk, kRemind}), ReplayVerdict::kMismatch)
      << "and time does not run on";
  EXPECT_TRUE(
      OutputContains(":4: this request is not answered by the end of the transcript (at 0 ms)"))
      << result_.report_text;
  EXPECT_TRUE(OutputContains(std::string("  line 4  ") + kRemind)) << result_.report_text;
  EXPECT_TRUE(OutputContains("To let time pass and add the answers: UPDATE"))
      << result_.report_text;
  EXPECT_EQ(Play({kStartThreeNodes, kRemind, kAsk, R"({"kill": "n1"})"}), ReplayVerdict::kMismatch)
      << "a kill is no word on what was under way";
  EXPECT_TRUE(OutputContains(":2: 2 requests are not answered") &&
              OutputContains(R"({"unanswered": {"src": "c1", "dest": "n1", "msg_ids": [3, 2]}})"))
      << result_.report_text;
}

// As a follower of Maelstrom's tutorial does, which leaves the client's name in the message.
TEST_F(ReplayTest, ARequestMayBePassedOnToANodeThatAnswers) {
  const char kPassedOn[] =
      R"({"src": "c1", "dest": "n1", "body": {"type": "say", "msg_id": 1, "line": "{\"src\": \"c1\", \"dest\": \"n2\", \"body\": {\"type\": \"echo\", \"msg_id\": 1, \"echo\": 5}}"}})";
  std::string answer = kEchoOk;
  answer.replace(answer.find("n1"), 2, "n2");
  EXPECT_EQ(Play({kStartThreeNodes, kPassedOn, answer}), ReplayVerdict::kPassed)
      << result_.report_text;
}

TEST_F(ReplayTest, AnUnansweredRequestCanBeMeant) {
  EXPECT_EQ(Play({kStartThreeNodes, kRemind, kAdvance49, kRemindUnanswered}),
            ReplayVerdict::kPassed)
      << result_.report_text;
  EXPECT_EQ(Play({kStartThreeNodes, kRemind, kRemindUnanswered}), ReplayVerdict::kMismatch)
      << "it gets time";
  EXPECT_EQ(Play({R"({"start": ["n1"]})", kRemind, kRemindUnanswered}), ReplayVerdict::kMismatch);
  EXPECT_EQ(Play({R"({"start": ["n1"], "nodes": ["n1", "n2"]})", kRemind, kRemindUnanswered}),
            ReplayVerdict::kPassed)
      << "the transcript plays all peers";
  EXPECT_EQ(Play({kStartThreeNodes, kRemind, kRemindOk, kRemindUnanswered}),
            ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains(":4: there is no unanswered request 3 of c1 to n1"))
      << result_.report_text;
  EXPECT_EQ(Play({kStartThreeNodes, kRemind, kAskUnanswered}), ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains(":3: there is no unanswered request 2 of c1 to n1"))
      << result_.report_text;
}

// The message comes at 30 ms, but is compared only after 50 ms have passed.
TEST_F(ReplayTest, TimesAreThoseOfArrival) {
  const std::string soon =
      R"({"src": "c1", "dest": "n1", "body": {"type": "remind", "msg_id": 3, "ms": 30, "echo": 1}})";
  EXPECT_EQ(Play({kStartThreeNodes, soon, kAdvance50, kEcho}), ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains(":4: an unexpected message came before this line (at 30 ms)"))
      << result_.report_text;
  EXPECT_EQ(
      Play(
          {kStartThreeNodes, soon, kAdvance50,
           R"({"src": "n1", "dest": "c1", "body": {"type": "remind_ok", "in_reply_to": 3, "msg_id": 1, "echo": 1, "at_ms": 30}})",
           kEcho, kRemindOk}),
      ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains(":6: a different message came (at 50 ms)")) << result_.report_text;
  EXPECT_TRUE(OutputContains("    30 ms ← {\"src\": \"n1\"")) << result_.report_text;
}

TEST_F(ReplayTest, AForeignNodesFailureNamesTheOtherClock) {
  const char kFlag[] = "--clock real";
  options_.play_options.node_command = {"sh", "-c",
                                        "echo 'unknown flag --clock=virtual' >&2; exit 2"};
  EXPECT_EQ(Play({kStartThreeNodes, kEcho}), ReplayVerdict::kCannotRun);
  EXPECT_TRUE(OutputContains(kFlag)) << result_.report_text;
  // This node does not know `advance`.
  options_.play_options.node_command = {
      "sh", "-c",
      R"(while read -r l; do echo '{"src": "n1", "dest": "harness", "body": {"type": "error", "in_reply_to": 1, "code": 10}}'; done)"};
  EXPECT_EQ(Play({kStartThreeNodes, kEcho}), ReplayVerdict::kCannotRun);
  EXPECT_TRUE(OutputContains("does not follow the virtual clock") && OutputContains(kFlag))
      << result_.report_text;
  options_.play_options.node_command = {cluster::FakeNodePath()};
  EXPECT_EQ(Play({kStartThreeNodes, kRemindOk}), ReplayVerdict::kMismatch);
  EXPECT_FALSE(OutputContains(kFlag)) << "this one does: " << result_.report_text;
}

TEST_F(ReplayTest, RaftTrafficIsShownOnRequestOnly) {
  EXPECT_EQ(
      Play(
          {kStartThreeNodes, R"({"show": "raft"})", kAsk,
           R"({"src": "n1", "dest": "n2", "body": {"type": "question", "echo": "q", "client": "c1", "client_msg_id": 2}})",
           R"({"src": "n2", "dest": "n1", "body": {"type": "answer", "echo": "q", "client": "c1", "client_msg_id": 2}})",
           kAskOk, R"({"show": "clients"})", kAsk,
           R"({"src": "n1", "dest": "c1", "body": {"type": "ask_ok", "in_reply_to": 2, "msg_id": 2, "echo": "q", "answered_by": "n2", "at_ms": 4}})"}),
      ReplayVerdict::kPassed)
      << result_.report_text;
}

TEST_F(ReplayTest, NetworksAndNodesCanBeBroken) {
  EXPECT_EQ(
      Play(
          {kStartThreeNodes,
           R"({"partition": [["n1"], ["n2", "n3"]]})",
           kAsk,
           kAdvance50,
           R"({"heal": true})",
           R"({"delay_ms": 10})",
           R"({"delay_ms": 20, "link": ["n2", "n1"]})",
           kAsk,
           R"({"src": "n1", "dest": "c1", "body": {"type": "ask_ok", "in_reply_to": 2, "msg_id": 1, "echo": "q", "answered_by": "n2", "at_ms": 80}})",
           R"({"drop": ["n2", "n1"]})",
           kAsk,
           kAdvance50,
           R"({"heal": true})",
           R"({"kill": "n2"})",
           kAsk,
           kAdvance50,
           R"({"restart": "n2"})",
           kEcho,
           R"({"src": "n1", "dest": "c1", "body": {"type": "echo_ok", "in_reply_to": 1, "msg_id": 2, "echo": 5}})",
           R"({"unanswered": {"src": "c1", "dest": "n1", "msg_ids": [2, 2, 2]}})"}),
      ReplayVerdict::kPassed)
      << result_.report_text;
}

TEST_F(ReplayTest, ANodeCanJoinLater) {
  const char ask[] =
      R"({"src": "c1", "dest": "n4", "body": {"type": "ask", "msg_id": 2, "peer": "n2"}})";
  EXPECT_EQ(Play({kStartThreeNodes, R"({"start": ["n4"]})", ask,
                  R"({"src": "n4", "dest": "c1", "body": {"type": "ask_ok", "...": "<any>"}})"}),
            ReplayVerdict::kPassed)
      << result_.report_text;
}

TEST_F(ReplayTest, ARestartKeepsDataUnlessWiped) {
  const std::string start =
      R"({"src": "c1", "dest": "n1", "body": {"type": "start", "msg_id": 1}})";
  auto start_ok = [](const char* starts) {
    return std::string(
               R"({"src": "n1", "dest": "c1", "body": {"type": "start_ok", "in_reply_to": 1, "msg_id": 1, "seed": "<any>", "starts": )") +
           starts + R"(, "args": ["--x"]}})";
  };
  EXPECT_EQ(
      Play({R"({"start": ["n1"], "args": ["--x"]})", start, start_ok("1"), R"({"restart": "n1"})",
            start, start_ok("2"), R"({"restart": "n1", "wipe": true})", start, start_ok("1")}),
      ReplayVerdict::kPassed)
      << result_.report_text;
}

TEST_F(ReplayTest, ExitsAreExpectedLikeMessages) {
  const std::string exit = R"({"src": "c1", "dest": "n1", "body": {"type": "exit", "status": 3}})";
  EXPECT_EQ(Play({kStartThreeNodes, exit, R"({"exit": {"node": "n1", "status": 3}})",
                  R"({"close_stdin": "n2"})", R"({"exit": {"node": "n2", "status": 0}})"}),
            ReplayVerdict::kPassed)
      << result_.report_text;
  EXPECT_EQ(Play({kStartThreeNodes, exit, R"({"exit": {"node": "n1", "status": 0}})"}),
            ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains("exit.status: expected 0, got 3")) << result_.report_text;
  EXPECT_EQ(Play({kStartThreeNodes, exit}), ReplayVerdict::kMismatch);
}

TEST_F(ReplayTest, AReportSaysWhyAMessageIsNone) {
  const auto say = [](const std::string& line) {
    return R"({"src": "c1", "dest": "n1", "body": {"type": "say", "line": ")" + line + R"("}})";
  };
  EXPECT_EQ(Play({kStartThreeNodes, say(R"({\"a\": 1, \"a\": 2})"), kAdvance50}),
            ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains("this is not JSON (duplicate key")) << result_.report_text;
  EXPECT_EQ(Play({kStartThreeNodes, say("Hello"), kEchoOk}), ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains("this is not JSON (")) << result_.report_text;
  EXPECT_EQ(result_.report_text.find("  actual "), result_.report_text.rfind("  actual "))
      << "told twice";
}

TEST_F(ReplayTest, AReportSaysHowANodeEnded) {
  const char kExit[] = R"({"src": "c1", "dest": "n1", "body": {"type": "exit", "status": 3}})";
  EXPECT_EQ(Play({kStartThreeNodes, kExit, kEchoOk}), ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains("  differs   n1 exited with status 3\n")) << result_.report_text;
  EXPECT_FALSE(OutputContains("got nothing")) << result_.report_text;
}

TEST_F(ReplayTest, OutputThatOnlyResemblesAnExitIsNotReportedAsOne) {
  const std::string say =
      R"({"src": "c1", "dest": "n1", "body": {"type": "say", "line": "{\"exit\": {\"node\": 1}}"}})";
  EXPECT_EQ(Play({kStartThreeNodes, say, kEchoOk}), ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains(R"({"exit": {"node": 1}})")) << result_.report_text;
  EXPECT_FALSE(OutputContains("exited")) << result_.report_text;
}

TEST_F(ReplayTest, AReportShowsALineWithoutAnEnd) {
  // awk writes init_ok and the unfinished line together, so the line is there when the wait begins.
  options_.play_options.node_command = {
      "sh", "-c",
      R"(read -r l; echo '{"src": "n1", "dest": "c0", "body": {"type": "init_ok", "in_reply_to": 1}}@{"src": "n1"' | awk '{ sub("@", "\n"); printf "%s", $0 }'; read -r l; read -r l)"};
  options_.play_options.uses_real_clock = true;
  options_.play_options.line_timeout = Duration::Millis(10);
  EXPECT_EQ(Play({R"({"start": ["n1"]})", kEcho, kEchoOk}), ReplayVerdict::kMismatch);
  const char kUnfinished[] = "  actual    {\"src\": \"n1\"\n  differs   this has no newline yet";
  EXPECT_TRUE(OutputContains(kUnfinished)) << result_.report_text;
  EXPECT_EQ(Play({R"({"start": ["n1"]})", kEcho, R"({"never": {"src": "n1", "dest": "c9"}})"}),
            ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains("is not answered") && OutputContains(kUnfinished))
      << result_.report_text;
}

TEST_F(ReplayTest, AFloodIsNotReportedLineByLine) {
  Lines lines = {kStartThreeNodes};
  for (int i = 1; i <= 50; ++i) {
    lines.push_back(
        Concat(R"({"src": "c1", "dest": "n1", "body": {"type": "echo", "msg_id": )", i, "}}"));
  }
  EXPECT_EQ(Play(lines), ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains("\n… and 29 more\n")) << result_.report_text;
}

// n2 answers twice, but it was asked itself, so n1 has not passed its request on to it.
TEST_F(ReplayTest, ASecondAnswerIsNotThatOfAnotherNode) {
  const std::string first =
      R"({"src": "c1", "dest": "n1", "body": {"type": "silence", "msg_id": 1}})";
  const std::string answer =
      R"({\"src\": \"n2\", \"dest\": \"c1\", \"body\": {\"in_reply_to\": 1}})";
  const std::string second =
      Concat(R"({"src": "c1", "dest": "n2", "body": {"type": "say", "msg_id": 1, "line": ")",
             answer, R"(\n)", answer, R"("}})");
  const std::string actual = R"({"src": "n2", "dest": "c1", "body": {"in_reply_to": 1}})";
  EXPECT_EQ(Play({kStartThreeNodes, first, second, actual, actual}), ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains("is not answered")) << result_.report_text;
}

TEST_F(ReplayTest, AReportSaysThatMessagesCameInAnotherOrder) {
  const char kOther[] =
      R"({"src": "c1", "dest": "n2", "body": {"type": "echo", "msg_id": 2, "echo": 6}})";
  const char kOtherOk[] =
      R"({"src": "n2", "dest": "c1", "body": {"type": "echo_ok", "in_reply_to": 2, "msg_id": 1, "echo": 6}})";
  EXPECT_EQ(Play({kStartThreeNodes, kEcho, kOther, kOtherOk, "", kEchoOk}),
            ReplayVerdict::kMismatch);
  EXPECT_TRUE(
      OutputContains("  order     line 6 expects this message. If either may come first, write "
                     "{\"any_order\": true}"))
      << result_.report_text;
}

// A node that keeps its state in one of Maelstrom's services.
TEST_F(ReplayTest, TheHarnessAnswersAsAServiceOfMaelstrom) {
  const auto say = [](int msg_id, const std::string& body) {
    return Concat(R"({"src": "c1", "dest": "n1", "body": {"type": "say", "msg_id": )", msg_id,
                  R"(, "line": "{\"src\": \"n1\", \"dest\": \"seq-kv\", \"body\": )", body,
                  R"(}"}})");
  };
  const std::string write =
      say(1, R"({\"type\": \"write\", \"key\": 1, \"value\": 2, \"msg_id\": 5})");
  const std::string lines[] = {R"({"start": ["n1"], "services": ["seq-kv"]})",
                               R"({"partition": [["n1"]]})", R"({"show": "raft"})", write};
  const char kAsked[] =
      R"({"src": "n1", "dest": "seq-kv", "body": {"type": "write", "key": 1, "value": 2, "msg_id": 5}})";
  const char kOpen[] = R"({"unanswered": {"src": "c1", "dest": "n1", "msg_ids": [1]}})";
  EXPECT_EQ(Play({lines[0], lines[1], lines[2], lines[3], kAsked, kAdvance50, kOpen}),
            ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains("touched nothing")) << "a service is never cut off";
  EXPECT_EQ(Play({lines[0], lines[2], lines[3], kAsked, kAdvance50, kOpen}), ReplayVerdict::kPassed)
      << result_.report_text;
  EXPECT_NE(ReadWholeFile(dir_.path() + "/n1.stderr")->find(R"("write_ok", "in_reply_to": 5)"),
            std::string::npos)
      << "the answer has come";
  EXPECT_EQ(Play({R"({"start": ["n1"]})", write, kAsked}), ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains(R"(add this to the `start`: "services": ["seq-kv"])"))
      << result_.report_text;
}

TEST_F(ReplayTest, AnInputForTheDeadFails) {
  EXPECT_EQ(Play({kStartThreeNodes, R"({"kill": "n1"})", kEcho}), ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains(":3: n1 is not running")) << result_.report_text;
}

TEST_F(ReplayTest, RawBytesGoAsTheyAre) {
  EXPECT_EQ(Play({kStartThreeNodes, R"({"raw": "{no json", "to": "n1"})",
                  R"({"raw_repeat": {"text": "[", "count": 100000}, "to": "n1"})",
                  R"({"advance_ms": 0})", kEcho, kEchoOk}),
            ReplayVerdict::kPassed)
      << result_.report_text;
}

TEST_F(ReplayTest, AReportShowsTheNodesStderr) {
  EXPECT_EQ(Play({kStartThreeNodes, R"({"raw": "what is this", "to": "n1"})", kRemindOk}),
            ReplayVerdict::kMismatch);
  EXPECT_TRUE(OutputContains("n1's stderr:\n  | n1: not understood: what is this\n"))
      << result_.report_text;
  ReplayFile(path_, options_);
  const std::string again = ReplayFile(path_, options_).report_text;
  EXPECT_EQ(again, result_.report_text) << "it has the stderr of former runs";
}

TEST_F(ReplayTest, WhatOtherFormatsAllowIsRefusedWithWhatToDo) {
  EXPECT_EQ(Play({kStartThreeNodes, "# a comment"}), ReplayVerdict::kUnreadable);
  EXPECT_TRUE(OutputContains(path_ + R"(:2: a comment is written {"note": "…"})"))
      << result_.report_text;
}

TEST_F(ReplayTest, AnUnreadableTranscriptSaysWhere) {
  EXPECT_EQ(Play({kStartThreeNodes, R"({"advnce_ms": 5})"}), ReplayVerdict::kUnreadable);
  EXPECT_TRUE(OutputContains(path_ + ":2: ")) << result_.report_text;
  path_ = dir_.path() + "/none.jsonl";
  EXPECT_EQ(ReplayFile(path_, options_).verdict, ReplayVerdict::kUnreadable);
}

TEST_F(ReplayTest, ANodeThatCannotRunSaysSo) {
  options_.play_options.node_command = {"/no/such/node"};
  EXPECT_EQ(Play({kStartThreeNodes, kEcho}), ReplayVerdict::kCannotRun);
  EXPECT_TRUE(OutputContains(path_ + ":1: ") && OutputContains("/no/such/node"))
      << result_.report_text;
  EXPECT_FALSE(OutputContains("clock")) << "that is no reason: " << result_.report_text;
  options_.play_options.node_command = {"sh", "-c", "echo went wrong >&2; exit 1"};
  EXPECT_EQ(Play({kStartThreeNodes, kEcho}), ReplayVerdict::kCannotRun);
  EXPECT_TRUE(OutputContains("n1 exited with status 1 at init") && OutputContains("went wrong"))
      << result_.report_text;
}

TEST_F(ReplayTest, TwoReplaysTellTheSame) {
  const Lines lines = {
      kStartThreeNodes,
      R"({"src": "c1", "dest": "n1", "body": {"type": "gossip", "msg_id": 1, "every_ms": 3}})",
      R"({"show": "raft"})", kAdvance50};
  EXPECT_EQ(Play(lines), ReplayVerdict::kMismatch);
  const std::string once = result_.report_text;
  EXPECT_EQ(Play(lines), ReplayVerdict::kMismatch);
  EXPECT_EQ(result_.report_text, once);
}

TEST_F(ReplayTest, UnderTheRealClockThereAreNoFurtherFlags) {
  options_.play_options.uses_real_clock = true;
  options_.play_options.match_mode = MatchMode::kJson;
  EXPECT_EQ(
      Play(
          {R"({"start": ["n1", "n2"], "args": ["--x"]})",
           R"({"src": "c1", "dest": "n1", "body": {"type": "start", "msg_id": 1}})",
           R"({"src": "n1", "dest": "c1", "body": {"type": "start_ok", "in_reply_to": 1, "msg_id": 1, "seed": "", "starts": 1, "args": ["--x"]}})",
           R"({"src": "c1", "dest": "n1", "body": {"type": "ask", "msg_id": 2, "peer": "n2", "echo": "q"}})",
           R"({"src": "n1", "dest": "c1", "body": {"type": "ask_ok", "in_reply_to": 2, "msg_id": 2, "echo": "q", "answered_by": "n2", "at_ms": "<any>"}})"}),
      ReplayVerdict::kPassed)
      << result_.report_text;
  EXPECT_EQ(Play({kStartThreeNodes, kEcho}), ReplayVerdict::kMismatch) << "silence is listened to";
}

class ManyFiles : public ReplayTest {
 protected:
  // Replays seven files. All pass but the one with number 3.
  std::vector<ReplayVerdict> VerdictsOf(int jobs) {
    std::vector<std::string> files;
    for (int i = 0; i < 7; ++i) {
      path_ = dir_.path() + "/" + std::to_string(i) + ".jsonl";
      i == 3 ? WriteTranscript({kStartThreeNodes, kEcho})
             : WriteTranscript({kStartThreeNodes, kEcho, kEchoOk});
      files.push_back(path_);
    }
    std::vector<ReplayVerdict> verdicts;
    absl::Status status = ReplayAll(files, options_, jobs, [&](const FinishedJob& finished) {
      EXPECT_EQ(finished.file_index, verdicts.size());
      verdicts.push_back(finished.result.verdict);
    });
    EXPECT_EQ(status, absl::OkStatus());
    return verdicts;
  }
  static std::vector<ReplayVerdict> AllPassBut3(ReplayVerdict verdict) {
    std::vector<ReplayVerdict> verdicts(7, ReplayVerdict::kPassed);
    verdicts[3] = verdict;
    return verdicts;
  }
};

TEST_F(ManyFiles, AreReportedInTheirOrder) {
  EXPECT_EQ(VerdictsOf(/*jobs=*/3), AllPassBut3(ReplayVerdict::kMismatch));
}

TEST_F(ManyFiles, AreReplayedEvenIfAWorkerDies) {
  options_.update_command = [](const std::string&) -> std::string { _exit(0); };
  EXPECT_EQ(VerdictsOf(/*jobs=*/1), AllPassBut3(ReplayVerdict::kCannotRun));
}

}  // namespace
}  // namespace tidemark::transcript
