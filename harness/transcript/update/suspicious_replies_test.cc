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
  static std::string Found(const std::string& value) {
    return Reply(R"("type": "ryw_read_ok", "value": )" + value);
  }
  static std::string Error(int code, int id = 1) {
    return Reply(Concat(R"("type": "error", "code": )", code), id);
  }
  Script RequestAnd(const std::string& line) const {
    return ParseScript(Concat(R"({"src": "c1", "dest": "n1", "body": {"msg_id": 1, "type": ")",
                              type_, "\"}}\n", line))
        .value();
  }

  // The second run plays a script in which the update has already left the value open.
  bool Varies(const std::string& expected, const std::string& first, const std::string& second,
              bool changed = true) const {
    VaryingReads reads;
    reads.Add(RequestAnd(expected), {.blocks = {{.actual = {{first}}}}}, true);
    reads.Add(RequestAnd(Found(R"("<any>")")), {.blocks = {{.actual = {{second}}}}}, changed);
    return !reads.Warnings(RequestAnd(expected)).empty();
  }

  // One fault has overtaken the requests 1 and 2.
  size_t FaultsBlamed(const std::vector<Change>& changes,
                      const std::optional<Mismatch>& mismatch = std::nullopt) const {
    const PlaybackResult played = {
        .mismatch = mismatch, .overtaken = {{{0, {"c1", "n1", 1}}, 1}, {{0, {"c1", "n1", 2}}, 1}}};
    return OvertakenRequests(RequestAnd(R"({"kill": "n1"})"), played, changes).size();
  }

  std::string type_ = "ryw_read";
};

TEST_F(DoubtsTest, AReadVariesOnlyIfARunThatChangesTheFileServesAnotherValue) {
  EXPECT_TRUE(Varies("", Found("1"), Found("2")));
  EXPECT_TRUE(Varies("", Found("1"), Error(20)));
  EXPECT_FALSE(Varies("", Found("1"), Found("1")));
  EXPECT_FALSE(Varies("", Found("1"), Error(11)));
  EXPECT_FALSE(Varies("", Found("1"), Found("2"), /*changed=*/false));
  type_ = "read";
  EXPECT_FALSE(Varies("", Found("1"), Error(20)));
}

TEST_F(DoubtsTest, TheUsersOwnPatternMustAllowBothValues) {
  const std::string open = Reply(R"("...": "<any>")");
  for (const std::string& allows : {Found(R"("<any>")"), Found(R"("<1..2>")"), open}) {
    EXPECT_FALSE(Varies(allows, Found("1"), Found("2"))) << allows;
    EXPECT_TRUE(Varies(allows, Found("1"), Error(20))) << allows;
  }
  for (const std::string& other : {Found("1"), Found("2"), Found(R"("$v")"), Error(20)})
    EXPECT_TRUE(Varies(other, Found("1"), Found("2"))) << other;
}

TEST_F(DoubtsTest, MessagesThatAnswerNoClientDoNotHideAVaryingRead) {
  const std::string question = R"({"src": "n1", "dest": "n2", "body": {"type": "get"}})";
  const std::string of_peer = R"({"src": "n2", "dest": "n1", "body": {"in_reply_to": 1}})";
  const std::string exit = R"({"exit": {"node": "n1", "status": 0}})";
  const Script script = RequestAnd(Concat(question, "\n", of_peer, "\n", exit));
  VaryingReads reads;
  for (const char* value : {"1", "2"})
    reads.Add(script, {.blocks = {{.actual = {{question}, {Found(value)}, {exit}}}}}, true);
  EXPECT_EQ(reads.Warnings(script).size(), 1u);
}

TEST_F(DoubtsTest, AMessageWithoutInReplyToIsNotTheAnswerToARead) {
  VaryingReads reads;
  const Script script =
      ParseScript(R"({"src": "c1", "dest": "n1", "body": {"msg_id": 0, "type": "ryw_read"}})")
          .value();
  for (const char* value : {"1", "2"}) {
    const std::string pushed = Concat(
        R"({"src": "n1", "dest": "c1", "body": {"type": "ryw_read_ok", "value": )", value, "}}");
    reads.Add(script, {.blocks = {{.actual = {{pushed}}}}}, true);
  }
  EXPECT_TRUE(reads.Warnings(script).empty());
}

TEST_F(DoubtsTest, AFaultIsBlamedOnlyForANewErrorThatAFaultCanCause) {
  EXPECT_EQ(FaultsBlamed({{1, Found("1"), Error(11)}}), 1u);
  EXPECT_EQ(FaultsBlamed({{1, Error(13), Error(11)}}), 0u);
  EXPECT_EQ(FaultsBlamed({{1, std::nullopt, Found("1")}}), 0u);
  EXPECT_EQ(FaultsBlamed({{1, Error(11), std::nullopt}}), 0u);
  EXPECT_EQ(FaultsBlamed({{1, std::nullopt, Error(11, 3)}}), 0u);
  for (const int code : {10, 12, 20, 22})
    EXPECT_EQ(FaultsBlamed({{1, std::nullopt, Error(code)}}), 0u) << code;
}

TEST_F(DoubtsTest, AFaultIsBlamedOnceForAllRequestsWithoutAnAnswer) {
  EXPECT_EQ(FaultsBlamed({}, Mismatch{.unanswered = {{0, {"c1", "n1", 1}}, {0, {"c1", "n1", 2}}}}),
            1u);
}

}  // namespace
}  // namespace tidemark::transcript
