#include "common/base/utf8.h"

#include "gtest/gtest.h"

namespace tidemark {
namespace {

TEST(Utf8, TextIsNeverCutInsideACharacter) {
  EXPECT_EQ(Truncated("a€b", 5, "…"), "a€b");
  EXPECT_EQ(Truncated("a€b", 4, "…"), "a€…");
  EXPECT_EQ(Truncated("a€b", 3, "..."), "a...");
  EXPECT_EQ(BoundaryAtOrAfter("a€b", 2), 4U);
  EXPECT_EQ(BoundaryAtOrAfter("a€", 2), 4U);
  EXPECT_EQ(BoundaryAtOrBefore("a€", 9), 4U);
  EXPECT_EQ(CountCodePoints("a€😀"), 3U);
}

TEST(Utf8, AnInvalidSequenceLosesOnlyItsFirstByte) {
  for (const std::string_view invalid :
       {"\x80z", "\xC0\x80", "\xE2\x82", "\xE2z", "\xED\xA0\x80", "\xF4\x90\x80\x80"}) {
    std::string_view rest = invalid;
    EXPECT_EQ(TakeCodePoint(&rest), std::nullopt);
    EXPECT_EQ(rest, invalid.substr(1));
  }
}

}  // namespace
}  // namespace tidemark
