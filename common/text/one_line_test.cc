#include "common/text/one_line.h"

#include <string>
#include <string_view>

#include "gtest/gtest.h"

namespace tidemark {
namespace {

TEST(OneLine, LeavesOrdinaryTextAlone) {
  for (const std::string_view text : {"", "n1", "a b\\c \"d\"", "é … 水 😀"}) {
    EXPECT_EQ(OneLine(text), text);
  }
}

TEST(OneLine, EscapesWhatEndsALineOrSteersATerminal) {
  EXPECT_EQ(OneLine("n1\nn2\r\t"), R"(n1\x0an2\x0d\x09)");
  EXPECT_EQ(OneLine("\x1b[2J\x7f"), R"(\x1b[2J\x7f)");
  EXPECT_EQ(OneLine(std::string_view("\0", 1)), R"(\x00)");
  EXPECT_EQ(OneLine("\u0085"), R"(\xc2\x85)");      // next line
  EXPECT_EQ(OneLine("\u2028"), R"(\xe2\x80\xa8)");  // line separator
  EXPECT_EQ(OneLine("\u202e"), R"(\xe2\x80\xae)");  // right-to-left override
}

TEST(OneLine, EscapesEverythingThatTurnsTheTextBehindIt) {
  for (const std::string_view mark :
       {"\u200e", "\u200f", "\u2028", "\u2029", "\u202a", "\u202e", "\u2066", "\u2069"}) {
    EXPECT_EQ(OneLine(mark).substr(0, 4), "\\xe2") << mark;
  }
  for (const std::string_view plain : {"\u2010", "\u2027", "\u202f", "\u2065", "\u206a"}) {
    EXPECT_EQ(OneLine(plain), plain);
  }
}

TEST(OneLine, EscapesWhatIsNotUtf8ByteByByte) {
  EXPECT_EQ(OneLine("a\xffz"), R"(a\xffz)");
  EXPECT_EQ(OneLine("\xc3"), R"(\xc3)");                  // incomplete
  EXPECT_EQ(OneLine("\xc3\nb"), R"(\xc3\x0ab)");          // not followed by a continuation byte
  EXPECT_EQ(OneLine("\xc0\x8a"), R"(\xc0\x8a)");          // a newline in two bytes
  EXPECT_EQ(OneLine("\xe0\x80\x8a"), R"(\xe0\x80\x8a)");  // a newline in three bytes
  EXPECT_EQ(OneLine("\xed\xa0\x80"), R"(\xed\xa0\x80)");  // half of a surrogate pair
  EXPECT_EQ(OneLine("\xf4\x90\x80\x80"), R"(\xf4\x90\x80\x80)");  // beyond U+10FFFF
}

TEST(OneLine, CutsBetweenCharacters) {
  EXPECT_EQ(OneLine("abcdef", 3), "abc...");
  EXPECT_EQ(OneLine("aé", 2), "a...");
  EXPECT_EQ(OneLine("aé", 3), "aé");
}

TEST(ManyLines, KeepsLinesAndTabs) {
  EXPECT_EQ(ManyLines("a\r\n\tb\x1b[2J\rc\n"), "a\n\tb\\x1b[2J\\x0dc\n");
}

TEST(OneLineOfJson, UsesTheEscapesOfJson) {
  EXPECT_EQ(OneLineOfJson("[\"é\x7f\u009b\u061c\\n\xff\",\t1]"),
            R"(["é\u007f\u009b\u061c\n\ufffd", 1])");
}

}  // namespace
}  // namespace tidemark
