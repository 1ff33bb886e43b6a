#include "client_cli/commands/line.h"

#include <string>

#include "gtest/gtest.h"

namespace tidemark::cli {
namespace {

TEST(ParseLine, AnIndexMayBeGivenUnderOnlyOneName) {
  EXPECT_TRUE(ParseLine("get x --last-write-index 2").command.ok());
  EXPECT_FALSE(ParseLine("get x --index 1 --last-write-index 2").command.ok());
}

TEST(ParseLine, OnlyABareSemicolonBeforeACommandIsTakenForASeparator) {
  EXPECT_TRUE(ParseLine("get a; get b").suggestion.starts_with("put each command"));
  for (const char* line : {"get 'a;' get b", "get a get b", "get a; b"})
    EXPECT_EQ(ParseLine(line).suggestion, "") << line;
}

TEST(ParseLine, AnOptionThatIsNeededAsAValueStaysBeforeAnyNumberOfOptions) {
  std::string text = "write x --raw";
  for (int i = 0; i < 12; ++i) {
    text += " --json";
    const Line line = ParseLine(text);
    EXPECT_TRUE(line.command.ok() && line.json && !line.raw) << text;
  }
}

}  // namespace
}  // namespace tidemark::cli
