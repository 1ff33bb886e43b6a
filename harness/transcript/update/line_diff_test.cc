#include "harness/transcript/update/line_diff.h"

#include <string>

#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

std::string Listed(std::string_view before, std::string_view after, bool is_written = true,
                   bool colour = false) {
  return FormatChanges("t", FindChanges(before, after), is_written, colour);
}

TEST(LineDiff, ShowsRemovedAndNewLinesWithTheirNumbers) {
  EXPECT_EQ(Listed("a\nb\nc\n", "a\nx\nc\n"), "  -2  b\n  +2  x\n");
  EXPECT_EQ(Listed("a\nb\nc\nd\n", "b\nc\ny\n"), "  -1  a\n  -4  d\n  +3  y\n");
  EXPECT_EQ(Listed("a\nb\n", "a\nb\n"), "");
}

TEST(LineDiff, NamesTheChangedFieldsOfAReplyAtItsLineInTheFile) {
  const std::string head = R"({"src": "n1", "dest": "c1", "body": {"in_reply_to": 1, "value": )";
  const std::string before = head + "1}}\n", after = "new\n" + head + "2}}\n";
  EXPECT_NE(Listed(before, after).find("differs   body.value: expected 1, got 2"),
            std::string::npos);
  EXPECT_NE(Listed(before, after).find("t:2: "), std::string::npos);
  EXPECT_NE(Listed(before, after, /*is_written=*/false).find("t:1: "), std::string::npos);
}

TEST(LineDiff, NamesTheChangedFieldsOfALineWithoutInReplyTo) {
  const std::string head = R"({"src": "n1", "dest": "c1", "body": {"type": )";
  EXPECT_NE(Listed(head + R"("write_ok"}})", head + R"("error", "in_reply_to": 1}})")
                .find("differs   body.type"),
            std::string::npos);
}

TEST(LineDiff, CutsLongLines) {
  const std::string reported = Listed("", std::string(1000, 'x'));
  EXPECT_LT(reported.size(), 400u);
  EXPECT_NE(reported.find("... (1000 bytes)"), std::string::npos) << reported;
}

TEST(LineDiff, HugeDifferencesAreToldInOnePiece) {
  std::string before, after;
  for (int i = 0; i < 3000; ++i) before += "b\n", after += "a\n";
  const std::string reported = Listed(before, after);
  EXPECT_EQ(reported.substr(0, 8), "  -1  b\n");
  EXPECT_NE(reported.find("  -3000  b\n  +1  a\n"), std::string::npos);
}

TEST(LineDiff, Colours) {
  EXPECT_EQ(Listed("a\n", "", true, /*colour=*/true), "  \033[31m-1  a\033[0m\n");
}

}  // namespace
}  // namespace tidemark::transcript
