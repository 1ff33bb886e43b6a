#include "harness/transcript/update/rewrite.h"

#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

std::string MessageLine(const std::string& what) {
  return R"({"src": "n1", "dest": "c1", "body": {"say": )" + what + "}}";
}

// Rewrites a transcript that consists of one input and the `expected` lines after it, given what
// came.
class RewriteTest : public ::testing::Test {
 protected:
  static constexpr char kInput[] = R"({"src": "c1", "dest": "n1", "body": {}})";

  RewriteResult RunRewrite(const std::vector<std::string>& expected,
                           const std::vector<std::string>& actual) {
    std::string text = std::string(kInput) + "\n";
    for (const std::string& line : expected) text += line + "\n";
    auto script = ParseScript(text);
    EXPECT_TRUE(script.ok()) << script.status();
    OutputBlock block{0, {}, {}};
    for (const std::string& line : actual) block.actual_lines.push_back({line, 0});
    for (size_t i = 1; i < script->lines.size(); ++i) {
      if (std::holds_alternative<ExpectedLine>(script->lines[i].step)) {
        block.expected_lines.push_back(i);
      }
    }
    return RewriteExpectedLines(*script, {block}, MatchMode::kJson);
  }
  // Returns the new text without the input.
  std::string RewrittenText(const std::vector<std::string>& expected,
                            const std::vector<std::string>& actual) {
    const std::string text = RunRewrite(expected, actual).text;
    EXPECT_EQ(text.substr(0, sizeof kInput), std::string(kInput) + "\n");
    return text.substr(sizeof kInput);
  }
};

TEST_F(RewriteTest, WhatMatchesStaysByteForByte) {
  const std::string oddly = R"( {"dest":"c1","src":"n1","body":{"say":1}})";
  RewriteResult rewritten = RunRewrite({oddly, "", R"({"note":"x"})"}, {MessageLine("1")});
  EXPECT_EQ(rewritten.text, std::string(kInput) + "\n" + oddly + "\n\n{\"note\":\"x\"}\n");
  EXPECT_EQ(rewritten.lines_added + rewritten.lines_removed, 0);
}

TEST_F(RewriteTest, ReplacesWhatDiffers) {
  EXPECT_EQ(RewrittenText({MessageLine("1"), MessageLine("2"), MessageLine("3")},
                          {MessageLine("1"), MessageLine("9"), MessageLine("3")}),
            MessageLine("1") + "\n" + MessageLine("9") + "\n" + MessageLine("3") + "\n");
}

TEST_F(RewriteTest, RemovesWhatDidNotComeAndKeepsTheRest) {
  const std::string third = R"({"src":"n1","dest":"c1","body":{"say":3}})";
  EXPECT_EQ(RewrittenText({MessageLine("1"), MessageLine("2"), "", third},
                          {MessageLine("1"), MessageLine("3")}),
            MessageLine("1") + "\n\n" + third + "\n");
}

TEST_F(RewriteTest, InsertsBehindTheLastLineThatDidSomething) {
  EXPECT_EQ(RewrittenText({MessageLine("1"), "", R"({"note": "next"})"},
                          {MessageLine("1"), MessageLine("2")}),
            MessageLine("1") + "\n" + MessageLine("2") + "\n\n{\"note\": \"next\"}\n");
  EXPECT_EQ(RewrittenText({"", R"({"note": "next"})"}, {MessageLine("2")}),
            MessageLine("2") + "\n\n{\"note\": \"next\"}\n");
}

TEST_F(RewriteTest, InsertsInTheMiddle) {
  EXPECT_EQ(RewrittenText({MessageLine("1"), MessageLine("3")},
                          {MessageLine("1"), MessageLine("2"), MessageLine("3")}),
            MessageLine("1") + "\n" + MessageLine("2") + "\n" + MessageLine("3") + "\n");
}

TEST_F(RewriteTest, AnAnySurvives) {
  EXPECT_EQ(RewrittenText({MessageLine(R"({"time": "<any>", "x": 1})")},
                          {MessageLine(R"({"time": 7, "x": 2})")}),
            MessageLine(R"({"time": "<any>", "x": 2})") + "\n");
}

std::string ReplyLine(int request, const std::string& what) {
  return R"({"src": "n1", "dest": "c1", "body": {"in_reply_to": )" + std::to_string(request) +
         R"(, "say": )" + what + "}}";
}

// A line's place and its "<any>" are kept for an answer to the same request, not for the first
// answer that comes.
TEST_F(RewriteTest, NoLineIsReplacedByTheAnswerToAnotherRequest) {
  EXPECT_EQ(RewrittenText({ReplyLine(1, "\"<any>\""), ReplyLine(2, "5")}, {ReplyLine(2, "6")}),
            ReplyLine(2, "6") + "\n");
  EXPECT_EQ(RewrittenText({ReplyLine(1, "\"<any>\"")}, {ReplyLine(2, "6"), ReplyLine(1, "7")}),
            ReplyLine(2, "6") + "\n" + ReplyLine(1, "\"<any>\"") + "\n");
  const std::string elsewhere = R"({"src": "n2", "dest": "c1", "body": {"in_reply_to": 1}})";
  EXPECT_EQ(RunRewrite({ReplyLine(1, "\"<any>\"")}, {elsewhere}).text,
            std::string(kInput) + "\n" + elsewhere + "\n");
}

TEST_F(RewriteTest, AReplyThatHasLostItsTypeInheritsNoWildcards) {
  EXPECT_EQ(RewrittenText({ReplyLine(1, R"("<any>", "type": "said")")}, {ReplyLine(1, "6")}),
            ReplyLine(1, "6") + "\n");
}

TEST_F(RewriteTest, ABodyThatListsAllFieldsAndNoTypeKeepsItsWildcards) {
  EXPECT_EQ(RewrittenText({ReplyLine(1, R"("<any>", "gone": 1)")}, {ReplyLine(1, "6")}),
            ReplyLine(1, R"("<any>")") + "\n");
}

TEST_F(RewriteTest, WildcardsOutsideTheBodySurviveAnotherType) {
  const auto line = [](const std::string& type, const std::string& via) {
    return R"({"src": "n1", "dest": "c1", "body": {"in_reply_to": 1, "type": ")" + type +
           R"("}, "via": )" + via + "}";
  };
  const std::string open = R"({"us": "<any>", "...": "<any>"})";
  EXPECT_EQ(RewrittenText({line("old", open)}, {line("new", R"({"us": 5})")}),
            line("new", open) + "\n");
}

TEST_F(RewriteTest, AGroupInAnyOrderStaysOneOrGoes) {
  const std::string any_order = R"({"any_order": true})";
  EXPECT_EQ(RewrittenText({any_order, ReplyLine(1, "1"), ReplyLine(2, "2")}, {ReplyLine(3, "3")}),
            any_order + "\n" + ReplyLine(3, "3") + "\n");
  EXPECT_EQ(RewrittenText({any_order, ReplyLine(1, "1"), ""}, {}), "\n");
}

TEST_F(RewriteTest, AMissingLastNewlineStaysMissing) {
  auto script = ParseScript(std::string(kInput) + "\n" + MessageLine("1"));
  ASSERT_TRUE(script.ok());
  EXPECT_EQ(
      RewriteExpectedLines(*script, {{0, {1}, {{MessageLine("2"), 0}}}}, MatchMode::kJson).text,
      std::string(kInput) + "\n" + MessageLine("2"));
}

}  // namespace
}  // namespace tidemark::transcript
