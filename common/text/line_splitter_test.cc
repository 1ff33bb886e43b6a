#include "common/text/line_splitter.h"

#include <string>
#include <string_view>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark {
namespace {

using ::testing::ElementsAre;

// Returns all lines. "…" marks those that were truncated.
std::vector<std::string> Split(LineSplitter* lines, const std::vector<std::string_view>& parts) {
  std::vector<std::string> seen;
  const auto see = [&](const LineSplitter::Line& line) {
    seen.push_back(std::string(line.text) + (line.truncated ? "…" : ""));
  };
  for (std::string_view part : parts) {
    while (!part.empty()) {
      if (const auto line = lines->Next(&part)) see(*line);
    }
  }
  if (const auto last = lines->Last()) see(*last);
  return seen;
}

TEST(LineSplitterTest, JoinsTheParts) {
  LineSplitter lines(10);
  EXPECT_THAT(Split(&lines, {"one\ntwo\n", "th", "re", "e\n", "\n", "last"}),
              ElementsAre("one", "two", "three", "", "last"));
  EXPECT_EQ(lines.buffered_bytes(), 0u);
}

TEST(LineSplitterTest, TruncatesLongLines) {
  LineSplitter lines(4);
  EXPECT_THAT(Split(&lines, {"1234\n12345\n", "123", "45", "67", "8\nab\n"}),
              ElementsAre("1234", "1234…", "1234…", "ab"));
}

TEST(LineSplitterTest, AnExemptionAllowsALongerLine) {
  LineSplitter lines(2, [](std::string_view beginning) { return beginning == "P:" ? 5 : 0; });
  EXPECT_THAT(Split(&lines, {"P:xyz\nP:", "xyz", "z\nC:x\n"}),
              ElementsAre("P:xyz", "P:xyz…", "C:…"));
}

TEST(LineSplitterTest, ANewLimitAppliesToTheNextLine) {
  LineSplitter lines(4);
  std::string_view bytes = "12345\n123\n";
  const auto first = lines.Next(&bytes);
  ASSERT_TRUE(first);
  lines.set_max_bytes(2);
  EXPECT_EQ(first->text, "1234");
  const auto second = lines.Next(&bytes);
  ASSERT_TRUE(second);
  EXPECT_EQ(second->text, "12");
  EXPECT_TRUE(second->truncated);
}

TEST(LineSplitterTest, ALimitMayFallBelowWhatIsThereOfALine) {
  LineSplitter lines(8);
  std::string_view bytes = "12345";
  EXPECT_FALSE(lines.Next(&bytes));
  lines.set_max_bytes(2);
  EXPECT_THAT(Split(&lines, {"678\nab\nabc\n"}), ElementsAre("12345…", "ab", "ab…"));
}

}  // namespace
}  // namespace tidemark
