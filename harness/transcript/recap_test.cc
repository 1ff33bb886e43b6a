#include "harness/transcript/recap.h"

#include <string>

#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

TEST(Recap, RepeatsOnlyAHeadlineThatHasLeftTheScreen) {
  const std::string printed = "t:2: wrong\n  expected  1\n  actual    2\nadvice\nadvice\nadvice\n";
  EXPECT_EQ(RepeatFirstFailure("t", printed, {80, 9}), "");
  EXPECT_EQ(RepeatFirstFailure("other", printed, {80, 2}), "");
  EXPECT_EQ(RepeatFirstFailure("t", printed, {80, 8}),
            "The first failure again:\nt:2: wrong\n  expected  1\n  actual    2\n\n");
  EXPECT_EQ(RepeatFirstFailure("t", printed, {80, 6}),
            "The first failure again:\nt:2: wrong\n  expected  1\n  …\n\n");
}

TEST(Recap, PrefersTheFieldsThatDifferToTheWholeMessages) {
  const std::string printed = "t:2: wrong\n  expected  1\n  actual    2\n  differs   x\nadvice\n";
  EXPECT_EQ(RepeatFirstFailure("t", printed, {80, 7}),
            "The first failure again:\nt:2: wrong\n  differs   x\n\n");
}

}  // namespace
}  // namespace tidemark::transcript
