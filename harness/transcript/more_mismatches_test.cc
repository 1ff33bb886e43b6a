#include "harness/transcript/more_mismatches.h"

#include <optional>
#include <string>
#include <vector>

#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

class MoreMismatchesTest : public ::testing::Test {
 protected:
  static constexpr char kAsked[] = R"({"src": "c1", "dest": "n1", "body": {"msg_id": 1}})";

  static std::string Reply(const std::string& value) {
    return Concat(R"({"src": "n1", "dest": "c1", "body": {"value": )", value, "}}");
  }

  // Describes the lines that an update adds below a request, given the messages of the last run.
  static std::string Added(const std::string& lines, const std::vector<std::string>& messages) {
    const UpdatedTranscript settled = {.text = Concat(kAsked, "\n", lines),
                                       .received_messages = messages};
    return DescribeChanges("t", ParseScript(kAsked).value(), settled,
                           FindChanges(kAsked, settled.text), /*uses_colour=*/false);
  }
};

TEST_F(MoreMismatchesTest, AnInsertionAndARemovalShowTheirOneLine) {
  EXPECT_EQ(DescribeChange("t", {{2, std::nullopt, Reply("1")}}, {0}, /*uses_colour=*/false),
            "t:2: an unexpected message came after this line\n  actual    " + Reply("1") + "\n");
  EXPECT_EQ(DescribeChange("t", {{2, Reply("1"), std::nullopt}}, {0}, /*uses_colour=*/false),
            "t:2: no message came\n  expected  " + Reply("1") + "\n");
}

TEST_F(MoreMismatchesTest, ANewLineWithAPatternIsShownAsTheMessageThatFitsThePattern) {
  const std::string headline = "\nt:1: an unexpected message came after this line\n";
  const std::string pattern = Reply(R"("<1..5>")");
  EXPECT_EQ(Added(pattern, {Reply("3")}), headline + "  actual    " + Reply("3") + "\n");
  EXPECT_EQ(Added(pattern, {Reply("9")}), headline + "  new       " + pattern + "\n");
  EXPECT_EQ(Added(pattern, {}), headline + "  new       " + pattern + "\n");
}

TEST_F(MoreMismatchesTest, ANewAnyOrderIsNotCalledAMessage) {
  const std::string any_order = R"({"any_order": true})";
  EXPECT_EQ(Added(any_order + "\n" + Reply("1"), {Reply("1")}),
            Concat("\nt:1: the messages after this line may come in any order\n  new       ",
                   any_order, "\n\nt:1: an unexpected message came after this line\n  actual    ",
                   Reply("1"), "\n"));
}

}  // namespace
}  // namespace tidemark::transcript
