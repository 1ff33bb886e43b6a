#include "harness/transcript/script/pattern.h"

#include <string>
#include <string_view>

#include "common/base/status_text.h"
#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

json::Json JsonOf(std::string_view text) { return *json::ParseJson(text); }

bool FitsText(std::string_view pattern, std::string_view actual) {
  Captures captures;
  return MatchesPattern(pattern, JsonOf(actual), &captures);
}

TEST(Pattern, ARangeContainsItsLimits) {
  for (const char* inside : {"1", "50", "7.5", "1e1"}) {
    EXPECT_TRUE(FitsText("<1..50>", inside)) << inside;
  }
  for (const char* outside : {"0", "51", "0.99", "\"7\"", "null", "[7]"}) {
    EXPECT_FALSE(FitsText("<1..50>", outside)) << outside;
  }
  EXPECT_TRUE(FitsText("<1..>", "9223372036854775807"));
  EXPECT_FALSE(FitsText("<..9223372036854775806>", "9223372036854775807"));
  EXPECT_TRUE(FitsText("<-2..-1.5>", "-1.5"));
}

TEST(Pattern, ARegularExpressionMatchesTheWholeText) {
  EXPECT_TRUE(FitsText("</n[1-3]|leader/>", "\"n2\""));
  EXPECT_FALSE(FitsText("</n[1-3]|leader/>", "\"n22\""));
  EXPECT_TRUE(FitsText("</[0-9]+/>", "17")) << "a number, as it is written";
  EXPECT_TRUE(FitsText("</.*/>", '"' + std::string(1 << 20, 'x') + '"'));
}

TEST(Pattern, ACaptureKeepsItsFirstValue) {
  Captures captures;
  EXPECT_TRUE(MatchesPattern("$term", JsonOf("3"), &captures));
  EXPECT_TRUE(MatchesPattern("$term", JsonOf("3"), &captures));
  EXPECT_FALSE(MatchesPattern("$term", JsonOf("4"), &captures));
  EXPECT_TRUE(MatchesPattern("$other", JsonOf(R"({"a": 4})"), &captures));
  EXPECT_TRUE(MatchesPattern("$term", JsonOf("4"), nullptr));
  EXPECT_EQ(CaptureName("$term"), "term");
  EXPECT_EQ(CaptureName("$$term"), "");
}

TEST(Pattern, SomethingMayBeAddedToACapturedInteger) {
  Captures captures = {{"i", JsonOf("3")}, {"name", JsonOf("\"n1\"")}};
  EXPECT_TRUE(MatchesPattern("$i+1", JsonOf("4"), &captures));
  EXPECT_TRUE(MatchesPattern("$i-10", JsonOf("-7"), &captures));
  for (const char* other : {"3", "5", "4.0", "\"4\""}) {
    EXPECT_FALSE(MatchesPattern("$i+1", JsonOf(other), &captures)) << other;
  }
  EXPECT_FALSE(MatchesPattern("$name+1", JsonOf("\"n2\""), &captures));
  EXPECT_EQ(CaptureName("$i+1"), "i");
  for (const char* text : {"$i+", "$i+x", "$+1", "$i+1+1"}) EXPECT_FALSE(IsPattern(text)) << text;
}

TEST(Pattern, OrdinaryStringsStandForThemselves) {
  for (const char* text : {"", "<", "$", "$$", "<b>", "<any> ", "any", "$5", "$a b", "</b>", "</>",
                           "<<any", "a..b", "<..>", "<a..b>", "cost: $term"}) {
    EXPECT_FALSE(IsPattern(text)) << text;
    EXPECT_EQ(EscapeLiteral(std::string(text)), text);
    EXPECT_EQ(CheckPattern(text), absl::OkStatus()) << text;
  }
}

TEST(Pattern, ADoubledFirstCharacterMakesItAnOrdinaryString) {
  for (const char* text : {"<any>", "<1..50>", "</x/>", "$term", "<<any>", "$$$term", "<1..x>",
                           "$term+1", "<any_order>"}) {
    const std::string literal = EscapeLiteral(std::string(text));
    EXPECT_EQ(literal, text[0] + std::string(text));
    EXPECT_EQ(UnescapeLiteral(literal), text);
    EXPECT_TRUE(MatchesPattern(literal, json::Json::String(text), nullptr)) << literal;
    EXPECT_FALSE(MatchesPattern(literal, json::Json::String("x"), nullptr)) << literal;
  }
  EXPECT_EQ(EscapeLiteral(JsonOf(R"({"a": ["<any>", 1, "b"]})")).ToMessageText(),
            R"({"a": ["<<any>", 1, "b"]})");
}

void ExpectWrong(std::string_view pattern, std::string_view part) {
  const std::string error = MessageOf(CheckPattern(pattern));
  EXPECT_NE(error.find(part), std::string::npos) << pattern << ": " << error;
  EXPECT_NE(error.find("write \"<" + std::string(pattern) + "\""), std::string::npos) << error;
}

TEST(Pattern, RegularExpressionsMayReferToTheirGroups) {
  const auto fits = [](std::string_view pattern, std::string text) {
    return MatchesPattern(pattern, json::Json::String(std::move(text)), nullptr);
  };
  EXPECT_TRUE(fits(R"(</(ab)\1/>)", "abab"));
  EXPECT_FALSE(fits(R"(</(ab)\1/>)", "ababab"));
  EXPECT_FALSE(fits(R"(</(ab)\1/>)", "xabab"));
  EXPECT_TRUE(fits(R"(</(ab)(a)(b)\2/>)", "ababa"));
  EXPECT_TRUE(fits(R"(</(a*)b\1|c/>)", "aabaa"));
  EXPECT_TRUE(fits(R"(</(a*)b\1|c/>)", "c"));
  EXPECT_TRUE(fits(R"(</a\\1/>)", "a\\1"));
}

TEST(Pattern, WhatCannotMatchIsAnError) {
  ExpectWrong("<50..1>", "the smaller limit first");
  ExpectWrong("<1..x>", "is not a range");
  ExpectWrong("<1...5>", "is not a range");
  ExpectWrong("</[a/>", "regular expression");
  ExpectWrong("<any_order>", "the first item of a list");
}

}  // namespace
}  // namespace tidemark::transcript
