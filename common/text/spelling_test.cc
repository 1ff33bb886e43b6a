#include "common/text/spelling.h"

#include <string>

#include "gtest/gtest.h"

namespace tidemark {
namespace {

TEST(Spelling, OnlyASwapOfTwoNeighboursCountsAsOneError) {
  EXPECT_EQ(TypingErrors("ab", "ba"), 1u);
  EXPECT_EQ(TypingErrors("ab", "bc"), 2u);
  EXPECT_EQ(TypingErrors("ab", "ca"), 2u);
}

TEST(Spelling, NothingIsSuggestedForAKnownWordASingleLetterOrALongText) {
  EXPECT_EQ(Nearest("get", {"set", "get"}), "");
  EXPECT_EQ(Nearest("l", {"ls"}), "");
  EXPECT_EQ(Nearest("--i", {"--id"}), "");
  EXPECT_EQ(Nearest(std::string(33, 'a'), {std::string(32, 'a')}), "");
}

TEST(Spelling, OnlyAWordOfFiveLettersOrMoreMayHaveTwoErrors) {
  EXPECT_EQ(Nearest("wrxtx", {"write"}), "write");
  EXPECT_EQ(Nearest("rxax", {"read"}), "");
}

TEST(Spelling, OnlyABeginningOfThreeLettersOrMoreIsCompleted) {
  EXPECT_EQ(Nearest("rep", {"replay"}), "replay");
  EXPECT_EQ(Nearest("re", {"replay"}), "");
}

}  // namespace
}  // namespace tidemark
