#include "harness/transcript/match/diff.h"

#include <string>
#include <string_view>
#include <vector>

#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

using Strings = std::vector<std::string>;

Difference Diff(std::string_view expected, std::string_view actual) {
  return DiffJson(*json::ParseJson(expected), *json::ParseJson(actual));
}

Strings Parts(const HighlightedText& marked) {
  Strings parts;
  for (const auto& [begin, end] : marked.ranges) {
    parts.push_back(marked.text.substr(begin, end - begin));
  }
  return parts;
}

TEST(Diff, MarksTheValuesThatDiffer) {
  Difference diff = Diff(R"({"a":1,"b":{"c":[1,2]}})", R"({"a": 1, "b": {"c": [1, 3]}})");
  EXPECT_EQ(diff.expected.text, R"({"a": 1, "b": {"c": [1, 2]}})");
  EXPECT_EQ(Parts(diff.expected), Strings{"2"});
  EXPECT_EQ(Parts(diff.actual), Strings{"3"});
  EXPECT_EQ(diff.field_descriptions, Strings{"b.c[1]: expected 2, got 3"});
}

TEST(Diff, MarksWhatOnlyOneHas) {
  Difference diff = Diff(R"({"a": 1, "b": 2})", R"({"a": 1, "c": [3]})");
  EXPECT_EQ(Parts(diff.expected), Strings{R"("b": 2)"});
  EXPECT_EQ(Parts(diff.actual), Strings{R"("c": [3])"});
  EXPECT_EQ(diff.field_descriptions,
            (Strings{"b: expected 2, got nothing", "c: expected nothing, got [3]"}));
}

TEST(Diff, AnyDiffersFromNothing) {
  Difference diff = Diff(R"({"a": "<any>", "b": 2})", R"({"a": {"x": 1}, "b": 3})");
  EXPECT_EQ(Parts(diff.expected), Strings{"2"});
  EXPECT_EQ(Parts(diff.actual), Strings{"3"});
  EXPECT_EQ(diff.field_descriptions.size(), 1u);
}

TEST(Diff, FurtherMembersOfAnOpenObjectAreNotMarked) {
  Difference diff = Diff(R"({"a": 1, "...": "<any>"})", R"({"a": 2, "b": 3})");
  EXPECT_EQ(Parts(diff.expected), Strings{"1"});
  EXPECT_EQ(Parts(diff.actual), Strings{"2"});
}

TEST(Diff, OnlyTheExpectedObjectCanBeOpen) {
  Difference diff = Diff(R"({"a": 1})", R"({"...": "<any>"})");
  EXPECT_EQ(Parts(diff.expected), Strings{R"("a": 1)"});
  EXPECT_EQ(Parts(diff.actual), Strings{R"("...": "<any>")"});
}

TEST(Diff, AListInAnyOrderIsShownAsAWhole) {
  Difference diff = Diff(R"({"a": ["<any_order>", 1, 2]})", R"({"a": [2, 3]})");
  EXPECT_EQ(Parts(diff.actual), Strings{"[2, 3]"});
  EXPECT_EQ(diff.field_descriptions, Strings{R"(a: expected ["<any_order>", 1, 2], got [2, 3])"});
  EXPECT_EQ(Diff(R"(["<any_order>", 1, 2])", "[2, 1]").field_descriptions, Strings{});
}

TEST(Diff, LongValuesAreCutBetweenCharacters) {
  std::string many = "\"a";
  for (int i = 0; i < 40; ++i) many += "é";
  const std::string cut = many.substr(0, 60) + "...";
  EXPECT_EQ(Diff("1", many + "\"").field_descriptions, Strings{": expected 1, got " + cut});
  EXPECT_EQ(Diff("1", "\"" + many.substr(2) + "\"").field_descriptions,
            Strings{": expected 1, got \"" + many.substr(2, 58) + "..."});
}

TEST(Diff, InBytesFromTheFirstThatDiffers) {
  Difference diff = DiffBytes(R"({"a":1})", R"({"a": 1})");
  EXPECT_EQ(Parts(diff.expected), Strings{"1}"});
  EXPECT_EQ(Parts(diff.actual), Strings{" 1}"});
  EXPECT_EQ(diff.field_descriptions, Strings{"the texts differ from byte 6 on"});
}

}  // namespace
}  // namespace tidemark::transcript
