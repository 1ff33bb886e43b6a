#include "harness/transcript/script/fill_in.h"

#include <string_view>

#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

const Captures kCaptures = {{"term", json::Json::Number(int64_t{3})},
                            {"token", json::Json::String("a\"b")}};

std::string FilledIn(std::string_view text) {
  EXPECT_TRUE(MayHaveCaptures(text)) << text;
  return *FillInCaptures(text, kCaptures);
}

TEST(FillIn, ReplacesValuesAndNothingElse) {
  EXPECT_EQ(FilledIn(R"( {"a" :"$term","b": ["$token"], "c":"\"$term" }  )"),
            R"( {"a" :3,"b": ["a\"b"], "c":"\"$term" }  )");
  EXPECT_EQ(FilledIn(R"({"$term" : "$term", "x": "cost $term"})"),
            R"({"$term" : 3, "x": "cost $term"})");
  EXPECT_EQ(FilledIn(R"({"a": "$term-1"})"), R"({"a": 2})");
}

TEST(FillIn, ADoubledDollarStandsForOne) {
  EXPECT_EQ(FilledIn(R"({"a": "$$term", "b": "$$$term", "c": "$5", "d": "<<any>"})"),
            R"({"a": "$term", "b": "$$term", "c": "$5", "d": "<<any>"})");
}

TEST(FillIn, NamesTheCaptureThatHasNoValue) {
  EXPECT_EQ(FillInCaptures(R"({"a": "$trem"})", kCaptures).status(),
            absl::NotFoundError("$trem has no value"));
}

TEST(FillIn, LeavesWhatWasKeptFromIt) {
  for (const std::string_view text :
       {R"({"a": "$term", "$b": ["$$term", "$5", "<any>", "x$term"]})",
        R"( {"a" :"\"$term" }  )"}) {
    EXPECT_EQ(*FillInCaptures(EscapeCaptures(text), kCaptures), text);
  }
  EXPECT_EQ(EscapeCaptures(R"({"a": "$x"})"), R"({"a": "$$x"})");
}

}  // namespace
}  // namespace tidemark::transcript
