#include "harness/transcript/update/suspicious_replies.h"

#include <optional>
#include <string>
#include <vector>

#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

class DoubtsTest : public ::testing::Test {
 protected:
  static std::string Reply(const std::string& fields, int id = 1) {
    return Concat(R"({"src": "n1", "dest": "c1", "body": {"in_reply_to": )", id, ", ", fields,
                  "}}");
  }
  static std::string ReadOkReply(const std::string& value) {
    return Reply(R"("type": "ryw_read_ok", "value": )" + value);
  }
  static std::string ErrorReply(int code, int id = 1) {
    return Reply(Concat(R"("type": "error", "code": )", code), id);
  }
  Script ScriptWithReply(const std::string& line) const {
    return ParseScript(Concat(R"({"src": "c1", "dest": "n1", "body": {"msg_id": 1, "type": ")",
                              request_type_, "\"}}\n", line))
        .value();
  }

  // The second run plays a script in which the update has already made the value a wildcard.
  bool WarnsOfVaryingRead(const std::string& expected, const std::string& first,
                          const std::string& second, bool changed = true) const {
    VaryingReadDetector reads;
    reads.AddRun(ScriptWithReply(expected), {.blocks = {{.actual_lines = {{first}}}}}, true);
    reads.AddRun(ScriptWithReply(ReadOkReply(R"("<any>")")),
                 {.blocks = {{.actual_lines = {{second}}}}}, changed);
    return !reads.Warnings(ScriptWithReply(expected)).empty();
  }

  // One fault has interrupted the requests 1 and 2.
  size_t CountFaultWarnings(const std::vector<LineChange>& changes,
                            const std::optional<Mismatch>& mismatch = std::nullopt) const {
    const PlaybackResult played = {
        .mismatch = mismatch,
        .interrupted_requests = {{{0, {"c1", "n1", 1}}, 1}, {{0, {"c1", "n1", 2}}, 1}}};
    return WarnOfInterruptedRequests(ScriptWithReply(R"({"kill": "n1"})"), played, changes).size();
  }

  std::string request_type_ = "ryw_read";
};

TEST_F(DoubtsTest, AReadVariesOnlyIfARunThatChangesTheFileServesAnotherValue) {
  EXPECT_TRUE(WarnsOfVaryingRead("", ReadOkReply("1"), ReadOkReply("2")));
  EXPECT_TRUE(WarnsOfVaryingRead("", ReadOkReply("1"), ErrorReply(20)));
  EXPECT_FALSE(WarnsOfVaryingRead("", ReadOkReply("1"), ReadOkReply("1")));
  EXPECT_FALSE(WarnsOfVaryingRead("", ReadOkReply("1"), ErrorReply(11)));
  EXPECT_FALSE(WarnsOfVaryingRead("", ReadOkReply("1"), ReadOkReply("2"), /*changed=*/false));
  request_type_ = "read";
  EXPECT_FALSE(WarnsOfVaryingRead("", ReadOkReply("1"), ErrorReply(20)));
}

TEST_F(DoubtsTest, TheUsersOwnPatternMustAllowBothValues) {
  const std::string open = Reply(R"("...": "<any>")");
  for (const std::string& allows : {ReadOkReply(R"("<any>")"), ReadOkReply(R"("<1..2>")"), open}) {
    EXPECT_FALSE(WarnsOfVaryingRead(allows, ReadOkReply("1"), ReadOkReply("2"))) << allows;
    EXPECT_TRUE(WarnsOfVaryingRead(allows, ReadOkReply("1"), ErrorReply(20))) << allows;
  }
  for (const std::string& other :
       {ReadOkReply("1"), ReadOkReply("2"), ReadOkReply(R"("$v")"), ErrorReply(20)}) {
    EXPECT_TRUE(WarnsOfVaryingRead(other, ReadOkReply("1"), ReadOkReply("2"))) << other;
  }
}

TEST_F(DoubtsTest, MessagesThatAnswerNoClientDoNotHideAVaryingRead) {
  const std::string question = R"({"src": "n1", "dest": "n2", "body": {"type": "get"}})";
  const std::string of_peer = R"({"src": "n2", "dest": "n1", "body": {"in_reply_to": 1}})";
  const std::string exit = R"({"exit": {"node": "n1", "status": 0}})";
  const Script script = ScriptWithReply(Concat(question, "\n", of_peer, "\n", exit));
  VaryingReadDetector reads;
  for (const char* value : {"1", "2"}) {
    reads.AddRun(script, {.blocks = {{.actual_lines = {{question}, {ReadOkReply(value)}, {exit}}}}},
                 true);
  }
  EXPECT_EQ(reads.Warnings(script).size(), 1u);
}

TEST_F(DoubtsTest, AMessageWithoutInReplyToIsNotTheAnswerToARead) {
  VaryingReadDetector reads;
  const Script script =
      ParseScript(R"({"src": "c1", "dest": "n1", "body": {"msg_id": 0, "type": "ryw_read"}})")
          .value();
  for (const char* value : {"1", "2"}) {
    const std::string pushed = Concat(
        R"({"src": "n1", "dest": "c1", "body": {"type": "ryw_read_ok", "value": )", value, "}}");
    reads.AddRun(script, {.blocks = {{.actual_lines = {{pushed}}}}}, true);
  }
  EXPECT_TRUE(reads.Warnings(script).empty());
}

TEST_F(DoubtsTest, AFaultIsBlamedOnlyForANewErrorThatAFaultCanCause) {
  EXPECT_EQ(CountFaultWarnings({{1, ReadOkReply("1"), ErrorReply(11)}}), 1u);
  EXPECT_EQ(CountFaultWarnings({{1, ErrorReply(13), ErrorReply(11)}}), 0u);
  EXPECT_EQ(CountFaultWarnings({{1, std::nullopt, ReadOkReply("1")}}), 0u);
  EXPECT_EQ(CountFaultWarnings({{1, ErrorReply(11), std::nullopt}}), 0u);
  EXPECT_EQ(CountFaultWarnings({{1, std::nullopt, ErrorReply(11, 3)}}), 0u);
  for (const int code : {10, 12, 20, 22}) {
    EXPECT_EQ(CountFaultWarnings({{1, std::nullopt, ErrorReply(code)}}), 0u) << code;
  }
}

TEST_F(DoubtsTest, AFaultIsBlamedOnceForAllRequestsWithoutAnAnswer) {
  EXPECT_EQ(CountFaultWarnings(
                {}, Mismatch{.unanswered_requests = {{0, {"c1", "n1", 1}}, {0, {"c1", "n1", 2}}}}),
            1u);
}

}  // namespace
}  // namespace tidemark::transcript
