#include "harness/transcript/match/match.h"

#include <string>
#include <string_view>

#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

json::Json Parsed(std::string_view text) {
  auto json = json::ParseJson(text);
  EXPECT_TRUE(json.ok()) << text;
  return *std::move(json);
}

bool AsJson(std::string_view expected, std::string_view actual) {
  Captures captures;
  return MatchesLine(expected, Parsed(expected), actual, MatchMode::kJson, &captures);
}
bool AsBytes(std::string_view expected, std::string_view actual) {
  Captures captures;
  return MatchesLine(expected, Parsed(expected), actual, MatchMode::kBytes, &captures);
}

TEST(Match, InJsonOrderAndSpaceDoNotCount) {
  EXPECT_TRUE(AsJson(R"({"a":1,"b":[1,2]})", R"({"b": [1, 2], "a": 1})"));
  EXPECT_TRUE(AsJson(R"({"a": "é"})", R"({"a": "\u00e9"})"));
}

TEST(Match, InJsonEverythingElseCounts) {
  EXPECT_FALSE(AsJson(R"({"a": 1})", R"({"a": 2})"));
  EXPECT_FALSE(AsJson(R"({"a": 1})", R"({"a": "1"})"));
  EXPECT_FALSE(AsJson(R"({"a": 1})", R"({"a": 1.0})"));
  EXPECT_FALSE(AsJson(R"({"a": 1})", R"({"a": 1, "b": 2})"));
  EXPECT_FALSE(AsJson(R"({"a": 1, "b": 2})", R"({"a": 1})"));
  EXPECT_FALSE(AsJson(R"({"a": [1, 2]})", R"({"a": [2, 1]})"));
  EXPECT_FALSE(AsJson(R"({"a": [1, 2]})", R"({"a": [1]})"));
  EXPECT_FALSE(AsJson(R"({"a": null})", R"({"a": false})"));
  EXPECT_FALSE(AsJson(R"({"a": 1})", "no json"));
}

TEST(Match, InBytesEachCounts) {
  EXPECT_TRUE(AsBytes(R"({"a": 1})", R"({"a": 1})"));
  EXPECT_FALSE(AsBytes(R"({"a": 1})", R"({"a":1})"));
  EXPECT_FALSE(AsBytes(R"({"a": 1, "b": 2})", R"({"b": 2, "a": 1})"));
}

TEST(Match, AnyStandsForAnyValue) {
  for (const char* value : {"1", "\"x\"", "null", "[1, 2]", R"({"b": 3})"}) {
    const std::string actual = std::string(R"({"a": )") + value + R"(, "c": 4})";
    EXPECT_TRUE(AsJson(R"({"c":4,"a":"<any>"})", actual)) << actual;
    EXPECT_TRUE(AsBytes(R"({"a": "<any>", "c": 4})", actual)) << actual;
  }
}

TEST(Match, AnyIsAValueAndNoMore) {
  EXPECT_FALSE(AsJson(R"({"a": "<any>", "c": 4})", R"({"c": 4})"));
  EXPECT_FALSE(AsJson(R"({"a": "<any>", "c": 4})", R"({"a": 1, "c": 5})"));
  EXPECT_FALSE(AsBytes(R"({"a": "<any>", "c": 4})", R"({"a": 1, "c": 5})"));
  EXPECT_FALSE(AsBytes(R"({"a": "<any>", "c": 4})", R"({"a":1,"c":4})")) << "another spelling";
  EXPECT_FALSE(AsBytes(R"({"a": "<any>", "c": 4})", R"({"c": 4, "a": 1})")) << "another order";
  EXPECT_FALSE(AsBytes(R"({"a":"<any>"})", R"({"a": 1})")) << "another spelling of the line";
  EXPECT_FALSE(AsJson(R"({"a": "<any> "})", R"({"a": 1})"));
}

void ExpectBoth(bool same, std::string_view expected, std::string_view actual) {
  EXPECT_EQ(AsJson(expected, actual), same) << expected << " " << actual;
  EXPECT_EQ(AsBytes(expected, actual), same) << expected << " " << actual;
}

TEST(Match, PatternsCountInBothModes) {
  ExpectBoth(true, R"({"a": "<1..5>", "b": "</x+/>"})", R"({"a": 5, "b": "xx"})");
  ExpectBoth(false, R"({"a": "<1..5>", "b": "</x+/>"})", R"({"a": 6, "b": "xx"})");
  ExpectBoth(true, R"(["$t", "$t"])", "[4, 4]");
  ExpectBoth(false, R"(["$t", "$t"])", "[4, 5]");
}

TEST(Match, AReleaseNumberMatchesAnotherOnlyInAStatusOk) {
  const auto reply = [](const std::string& type, const std::string& version) {
    return R"({"body": {"type": ")" + type + R"(", "version": ")" + version + "\"}}";
  };
  ExpectBoth(true, reply("status_ok", "1.2.3"), reply("status_ok", "10.0.0"));
  ExpectBoth(false, reply("status_ok", "1.2.3"), reply("status_ok", "1.2"));
  ExpectBoth(true, reply("read_ok", "1.2.3"), reply("read_ok", "1.2.3"));
  ExpectBoth(false, reply("read_ok", "1.2.3"), reply("read_ok", "1.2.4"));
  ExpectBoth(false, reply("<any>", "1.2.3"), reply("read_ok", "1.2.4"));
  ExpectBoth(false, R"({"body": {"version": "1.2.3"}})", R"({"body": {"version": "1.2.4"}})");
}

TEST(Match, ALiteralPatternMatchesOnlyItself) {
  ExpectBoth(true, R"({"a": "<<any>"})", R"({"a": "<any>"})");
  ExpectBoth(false, R"({"a": "<<any>"})", R"({"a": "<<any>"})");
  ExpectBoth(false, R"({"a": "<<any>"})", R"({"a": "x"})");
}

TEST(Match, AnOpenObjectMayHaveFurtherMembers) {
  constexpr std::string_view kOpen = R"({"a": 1, "b": {"c": 2, "...": "<any>"}})";
  ExpectBoth(true, kOpen, R"({"a": 1, "b": {"c": 2}})");
  ExpectBoth(true, kOpen, R"({"a": 1, "b": {"x": 0, "c": 2, "y": [3]}})");
  ExpectBoth(false, kOpen, R"({"a": 1, "b": {"c": 3, "y": 3}})");
  ExpectBoth(false, kOpen, R"({"a": 1, "b": {"y": 3}})");
  ExpectBoth(false, kOpen, R"({"a": 1, "z": 1, "b": {"c": 2}})");
  ExpectBoth(true, R"({"...": 1})", R"({"...": 1})");
  ExpectBoth(false, R"({"...": 1})", R"({"x": 1})");
}

TEST(Match, AListMayBeInAnyOrder) {
  constexpr std::string_view kList = R"({"a": ["<any_order>", 1, "<1..2>", [3]]})";
  ExpectBoth(true, kList, R"({"a": [[3], 2, 1]})");
  ExpectBoth(true, kList, R"({"a": [1, 1, [3]]})");
  ExpectBoth(false, kList, R"({"a": [[3], 2, 2]})");
  ExpectBoth(false, kList, R"({"a": [1, 2]})");
  ExpectBoth(false, kList, R"({"a": [1, 2, [3], 4]})");
  ExpectBoth(true, R"(["$t", ["<any_order>", 5, "$t"]])", "[4, [4, 5]]");
  ExpectBoth(false, R"(["$t", ["<any_order>", 5, "$t"]])", "[4, [5, 5]]");
  ExpectBoth(true, R"(["<<any_order>", 1])", R"(["<any_order>", 1])");
}

TEST(Match, WhatReplacesALineKeepsThePatternsThatFit) {
  const auto kept = [](std::string_view expected, std::string_view actual) {
    Captures captures = {{"t", Parsed("7")}};
    return KeepMatchingPatterns(Parsed(expected), Parsed(actual), &captures).ToMessageText();
  };
  EXPECT_EQ(kept(R"({"a": "<1..5>", "b": "$t", "c": 1})", R"({"a": 4, "b": 7, "c": 2})"),
            R"({"a": "<1..5>", "b": "$t", "c": 2})");
  EXPECT_EQ(kept(R"({"a": "<1..5>", "b": "$t", "c": 1})", R"({"a": 6, "b": 8, "c": "$t"})"),
            R"({"a": 6, "b": 8, "c": "$$t"})");
  EXPECT_EQ(kept(R"({"a": 1, "...": "<any>", "b": 2})", R"({"x": 0, "a": 3, "b": 2})"),
            R"({"a": 3, "...": "<any>", "b": 2})");
  EXPECT_EQ(kept(R"({"a": ["<any_order>", 1, "<1..5>"]})", R"({"a": [5, 1]})"),
            R"({"a": ["<any_order>", 1, "<1..5>"]})");
  EXPECT_EQ(kept(R"({"a": ["<any_order>", 1]})", R"({"a": [2, "$t"]})"),
            R"({"a": ["<any_order>", 2, "$$t"]})");
}

TEST(Match, AReportShowsTheValuesOfCaptures) {
  EXPECT_EQ(
      SubstituteCaptures(Parsed(R"({"a": ["$t", "$u", "$$t"]})"), {{"t", Parsed("\"<any>\"")}})
          .ToMessageText(),
      R"({"a": ["<<any>", "$u", "$$t"]})");
}

bool Occasion(std::string_view expected, std::string_view actual) {
  return HasSameEnvelope(*json::ParseJson(expected), *json::ParseJson(actual));
}

TEST(Match, OnlyTheSameRequestOfTheSameClientToTheSameNodeIsTheSameOccasion) {
  constexpr std::string_view kOk =
      R"({"src": "n1", "dest": "c1", "body": {"type": "read_ok", "in_reply_to": 2, "value": 1}})";
  EXPECT_TRUE(
      Occasion(kOk, R"({"src": "n1", "dest": "c1", "body": {"type": "error", "in_reply_to": 2}})"));
  for (const char* other : {R"({"src": "n2", "dest": "c1", "body": {"in_reply_to": 2}})",
                            R"({"src": "n1", "dest": "c2", "body": {"in_reply_to": 2}})",
                            R"({"src": "n1", "dest": "c1", "body": {"in_reply_to": 3}})",
                            R"({"src": "n1", "dest": "c1", "body": {"type": "read_ok"}})",
                            R"({"src": "n1", "dest": "c1"})", R"({"exit": {"node": "n1"}})"}) {
    EXPECT_FALSE(Occasion(kOk, other)) << other;
    EXPECT_FALSE(Occasion(other, kOk)) << other;
  }
}

TEST(Match, MessagesThatAnswerNothingAreToldApartByType) {
  constexpr std::string_view kVote =
      R"({"src": "n1", "dest": "n2", "body": {"type": "vote", "term": 2}})";
  EXPECT_TRUE(Occasion(kVote, R"({"src": "n1", "dest": "n2", "body": {"type": "vote"}})"));
  EXPECT_FALSE(
      Occasion(kVote, R"({"src": "n1", "dest": "n2", "body": {"type": "catch_up_reply"}})"));
  EXPECT_TRUE(Occasion(R"({"src": "n1", "dest": "n2", "body": "<any>"})", kVote));
  EXPECT_TRUE(Occasion(R"({"exit": {"node": "n1", "status": 0}})",
                       R"({"exit": {"node": "n1", "signal": 6}})"));
  EXPECT_FALSE(Occasion(R"({"exit": {"node": "n1"}})", R"({"exit": {"node": "n2"}})"));
}

TEST(AnyOrderList, ACaptureHasOneValueInAllItems) {
  const json::Json expected = *json::ParseJson(R"(["<any_order>", "$v", "$v"])");
  Captures same, different;
  EXPECT_TRUE(MatchesJson(expected, *json::ParseJson("[1, 1]"), &same));
  EXPECT_FALSE(MatchesJson(expected, *json::ParseJson("[1, 2]"), &different));
}

}  // namespace
}  // namespace tidemark::transcript
