// Plays transcripts with patterns, captures, groups and claims against a fake node.
#include <string>
#include <vector>

#include "cluster/temp_dir.h"
#include "cluster/testing/fake_node_path.h"
#include "common/text/whole_file.h"
#include "gtest/gtest.h"
#include "harness/transcript/files.h"
#include "harness/transcript/replay.h"

namespace tidemark::transcript {
namespace {

std::string Asked(const std::string& id, const std::string& body) {
  return R"({"src": "c1", "dest": "n1", "body": {"msg_id": )" + id + ", " + body + "}}\n";
}
std::string AskedToEcho(const std::string& id, const std::string& echo) {
  return Asked(id, R"("type": "echo", "echo": )" + echo);
}
std::string Echoed(const std::string& id, const std::string& echo) {
  return R"({"src": "n1", "dest": "c1", "body": {"type": "echo_ok", "in_reply_to": )" + id +
         R"(, "msg_id": )" + id + R"(, "echo": )" + echo + "}}\n";
}

class LanguageTest : public ::testing::Test {
 protected:
  LanguageTest() {
    options_.play_options.node_command = {cluster::FakeNodePath()};
    options_.play_options.scratch_dir = dir_.path();
    options_.play_options.match_mode = MatchMode::kBytes;
  }

  // Replays these lines after the one that starts three nodes.
  ReplayVerdict Play(const std::string& lines) {
    EXPECT_EQ(WriteFileAtomically(path_, "{\"start\": [\"n1\", \"n2\", \"n3\"]}\n" + lines),
              absl::OkStatus());
    replayed_ = ReplayFile(path_, options_);
    return replayed_.verdict;
  }
  void ExpectPass(const std::string& lines) {
    EXPECT_EQ(Play(lines), ReplayVerdict::kPassed) << lines << replayed_.report_text;
  }
  void ExpectFailure(const std::string& lines, const std::string& reported) {
    EXPECT_EQ(Play(lines), ReplayVerdict::kMismatch) << lines << replayed_.report_text;
    EXPECT_NE(replayed_.report_text.find(reported), std::string::npos) << reported << "\n"
                                                                       << replayed_.report_text;
  }
  // Updates the lines and returns the new ones, which must pass.
  std::string Updated(const std::string& lines) {
    options_.is_update = true;
    EXPECT_EQ(Play(lines), ReplayVerdict::kPassed) << replayed_.report_text;
    options_.is_update = false;
    const std::string text = *ReadWholeFile(path_);
    std::string updated = text.substr(text.find('\n') + 1);
    ExpectPass(updated);
    return updated;
  }

  cluster::TempDir dir_ = *cluster::TempDir::Create();
  const std::string path_ = dir_.path() + "/t.jsonl";
  ReplayOptions options_;
  ReplayResult replayed_;
};

TEST_F(LanguageTest, ACaptureIsUsedInLaterLines) {
  const std::string first = AskedToEcho("1", "\"abc\"") + Echoed("1", "\"$token\"");
  ExpectPass(first + AskedToEcho("2", "[\"$token\", \"$$token\"]") +
             Echoed("2", "[\"abc\", \"$$token\"]") + AskedToEcho("3", "\"abc\"") +
             Echoed("3", "\"$token\""));
  ExpectFailure(first + AskedToEcho("2", "\"abd\"") + Echoed("2", "\"$token\""),
                "body.echo: expected \"abc\", got \"abd\"");
}

TEST_F(LanguageTest, ACaptureNamesTheNodeToKill) {
  const std::string first = AskedToEcho("1", "\"n2\"") + Echoed("1", "\"$leader\"");
  ExpectPass(first + R"({"src": "c1", "dest": "$leader", "body": {"type": "exit", "status": 3}})"
                     "\n"
                     R"({"exit": {"node": "$leader", "status": 3}})"
                     "\n");
  ExpectFailure(first + "{\"kill\": \"$leader\"}\n{\"kill\": \"$leader\"}\n",
                ":5: n2 is not running");
  ExpectFailure(AskedToEcho("1", "5") + Echoed("1", "\"$leader\"") + "{\"kill\": \"$leader\"}\n",
                ":4: $leader is not the name of a node, but 5");
}

TEST_F(LanguageTest, AnUpdateKeepsWhatFitsAndWritesOrdinaryStringsAsSuch) {
  EXPECT_EQ(Updated(AskedToEcho("1", "[\"<any>\", 7]") + Echoed("1", "[1, \"<1..9>\"]")),
            AskedToEcho("1", "[\"<any>\", 7]") + Echoed("1", "[\"<<any>\", \"<1..9>\"]"));
  EXPECT_EQ(Updated(AskedToEcho("1", "70") + Echoed("1", "\"<1..9>\"")),
            AskedToEcho("1", "70") + Echoed("1", "70"));
  const std::string open =
      R"({"src": "n1", "dest": "c1", "body": {"in_reply_to": 1, "echo": 1, "...": "<any>"}})"
      "\n";
  const std::string opened =
      R"({"src": "n1", "dest": "c1", "body": {"in_reply_to": 1, "echo": 2, "...": "<any>"}})"
      "\n";
  EXPECT_EQ(Updated(AskedToEcho("1", "2") + open), AskedToEcho("1", "2") + opened);
}

TEST_F(LanguageTest, AnUpdateFindsCapturesInAnswersThatDiffer) {
  const std::string asks = AskedToEcho("1", "[\"abc\", 1]"), uses = AskedToEcho("2", "\"$token\"");
  EXPECT_EQ(Updated(asks + Echoed("1", "[\"$token\", 2]") + uses),
            asks + Echoed("1", "[\"$token\", 1]") + uses + Echoed("2", "\"abc\""));
}

TEST_F(LanguageTest, AGroupComesInAnyOrder) {
  const std::string asks = AskedToEcho("1", "1") + AskedToEcho("2", "2") + AskedToEcho("3", "3");
  const std::string group = "{\"any_order\": true}\n";
  ExpectPass(asks + group + Echoed("3", "3") + Echoed("1", "1") + "\n" + Echoed("2", "\"<any>\""));
  ExpectFailure(asks + Echoed("3", "3") + Echoed("1", "1") + Echoed("2", "2"), ":5: a different");
  ExpectFailure(asks + group + Echoed("3", "3") + Echoed("1", "9") + Echoed("2", "2"),
                ":7: a different message came");
  ExpectFailure(
      asks + group + Echoed("3", "3") + Echoed("1", "1") + Echoed("2", "2") + Echoed("4", "4"),
      ":9: no message came");
  EXPECT_EQ(Updated(asks + group + Echoed("3", "3") + Echoed("1", "9") + Echoed("2", "2")),
            asks + group + Echoed("3", "3") + Echoed("1", "1") + Echoed("2", "2"));
}

TEST_F(LanguageTest, WhatMustNeverComeFails) {
  const std::string never =
      R"({"never": {"src": "n1", "dest": "c1", "body": {"type": "echo_ok", "echo": "<5..>", "...": "<any>"}}})"
      "\n";
  ExpectPass(never + AskedToEcho("1", "4") + Echoed("1", "4"));
  ExpectPass(AskedToEcho("1", "5") + Echoed("1", "5") + never + AskedToEcho("2", "1") +
             Echoed("2", "1"));
  const std::string wrong =
      never + AskedToEcho("1", "5") + Echoed("1", "5") + AskedToEcho("2", "1") + Echoed("2", "1");
  ExpectFailure(wrong, ":2: a message came that must never come");
  ExpectFailure(wrong, "The replay ended at line 3, so the expected lines 4, 6 were not compared");
  options_.is_update = true;
  ExpectFailure(never + AskedToEcho("1", "5"), "must never come");
  EXPECT_EQ(ReadWholeFile(path_)->find("echo_ok\", \"in_reply_to"), std::string::npos)
      << "not written";
}

TEST_F(LanguageTest, ARedactionReplacesAFieldEverywhere) {
  const std::string redact = "{\"redact\": {\"body.echo.ms\": \"<1..9>\"}}\n";
  ExpectPass(redact + AskedToEcho("1", "{\"ms\": 5}") + Echoed("1", "{\"ms\": 6}"));
  ExpectFailure(redact + AskedToEcho("1", "{\"ms\": 50}") + Echoed("1", "{\"ms\": 50}"),
                "body.echo.ms: expected \"<1..9>\", got 50");
  EXPECT_EQ(Updated(redact + AskedToEcho("1", "{\"ms\": 5}")),
            redact + AskedToEcho("1", "{\"ms\": 5}") + Echoed("1", "{\"ms\": \"<1..9>\"}"));
}

TEST_F(LanguageTest, AllMismatchesAreReported) {
  const std::string lines = AskedToEcho("1", "1") + Echoed("1", "9") + AskedToEcho("2", "2") +
                            Echoed("2", "2") + AskedToEcho("3", "3") + Echoed("3", "8") +
                            AskedToEcho("4", "4") + Echoed("4", "4") + Echoed("5", "5");
  ExpectFailure(lines, ":3: a different message came");
  ExpectFailure(lines, ":7: a different message came\n");
  ExpectFailure(lines, "body.echo: expected 8, got 3");
  ExpectFailure(lines, ":10: no message came\n");
  EXPECT_EQ(replayed_.report_text.find(":5:"), std::string::npos) << replayed_.report_text;
}

TEST_F(LanguageTest, NoMismatchIsReportedTwice) {
  const std::string patterned =
      R"({"src": "n1", "dest": "c1", "body": {"in_reply_to": 1, "echo": [2, "<any>"], "...": "<any>"}})"
      "\n";
  ExpectFailure(AskedToEcho("1", "[1, 1]") + patterned, ":3: a different message came (at 0 ms)");
  EXPECT_EQ(replayed_.report_text.find(":3: a different message came\n"), std::string::npos)
      << replayed_.report_text;
}

TEST_F(LanguageTest, ATraceHasTheWholeConversation) {
  options_.play_options.records_trace = true;
  ExpectPass(AskedToEcho("1", "1") + Echoed("1", "1") + "{\"advance_ms\": 5}\n" +
             AskedToEcho("2", "2") + Echoed("2", "2"));
  EXPECT_EQ(replayed_.report_text, "     0 ms → " + AskedToEcho("1", "1") + "     0 ms ← " +
                                       Echoed("1", "1") + "     0 ms · {\"advance_ms\": 5}\n" +
                                       "     5 ms → " + AskedToEcho("2", "2") + "     5 ms ← " +
                                       Echoed("2", "2"));
}

TEST_F(LanguageTest, ChangesArePendingUntilTheTranscriptPasses) {
  options_.saves_pending_update = true;
  ExpectFailure(AskedToEcho("1", "1") + Echoed("1", "9"), "accept it with");
  EXPECT_TRUE(ReadWholeFile(path_ + ".pending").ok());
  ExpectPass(AskedToEcho("1", "1") + Echoed("1", "1"));
  EXPECT_FALSE(ReadWholeFile(path_ + ".pending").ok());
}

}  // namespace
}  // namespace tidemark::transcript
