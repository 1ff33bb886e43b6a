#include "client_cli/parse/line.h"

#include <optional>
#include <string>
#include <vector>

#include "client_cli/parse/words.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::cli {
namespace {

TEST(ParseLine, AnIndexMayBeGivenUnderOnlyOneName) {
  EXPECT_TRUE(ParseLine("get x --last-write-index 2").command.ok());
  EXPECT_FALSE(ParseLine("get x --index 1 --last-write-index 2").command.ok());
}

TEST(ParseLine, OnlyABareSemicolonBeforeACommandIsTakenForASeparator) {
  EXPECT_TRUE(ParseLine("get a; get b").suggestion.starts_with("put each command"));
  for (const char* line : {"get 'a;' get b", "get a get b", "get a; b"}) {
    EXPECT_EQ(ParseLine(line).suggestion, "") << line;
  }
}

TEST(ParseLine, AnOptionThatIsNeededAsAValueStaysBeforeAnyNumberOfOptions) {
  std::string text = "write x --raw";
  for (int i = 0; i < 12; ++i) {
    text += " --json";
    const ParsedLine line = ParseLine(text);
    EXPECT_TRUE(line.command.ok() && line.json && !line.raw) << text;
  }
}

TEST(ParseLine, AnOptionAfterTheLastArgumentIsNotTakenForAPartOfTheArgument) {
  EXPECT_THAT(MessageOf(ParseLine("txn [] b").command.status()),
              ::testing::HasSubstr("needs quotes"));
  EXPECT_THAT(MessageOf(ParseLine("txn [] --b").command.status()),
              ::testing::HasSubstr("unexpected argument --b; usage"));
}

TEST(TakeTrailingOptions, ManyArgumentsThatResembleOptionsAreNoOptions) {
  const auto taken_from = [](const std::string& line) {
    std::vector<Word> words = SplitWords(line).value();
    return TakeTrailingOptions(&words, [](const std::string& name) -> std::optional<size_t> {
      if (name == "--unknown") return std::nullopt;
      return name == "--connect" ? 1 : 0;
    });
  };
  std::string bare, quoted, unknown, known;
  for (int i = 0; i < 12; ++i) {
    bare += " r --json";
    quoted += " r '--connect'";
    ConcatTo(&unknown, " r --unknown=", i);
    ConcatTo(&known, " --connect=", i);
  }
  using ::testing::ElementsAre;
  EXPECT_THAT(taken_from(Concat("txn", bare, " --raw")), ElementsAre("--raw"));
  EXPECT_THAT(taken_from(Concat("txn", quoted, " r --json --raw")), ElementsAre("--raw"));
  EXPECT_THAT(taken_from(Concat("txn", unknown, " --raw")), ElementsAre("--raw"));
  EXPECT_THAT(taken_from(Concat("mget", known)), ElementsAre());
}

}  // namespace
}  // namespace tidemark::cli
