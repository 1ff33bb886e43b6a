#include "node/flags/config_file.h"

#include <string>
#include <string_view>
#include <vector>

#include "common/base/random.h"
#include "common/text/one_line.h"
#include "common/text/testing/saved_forms.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::flags {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// Returns the values of the only entry, or the error.
std::vector<std::string> ConfigValues(std::string_view text) {
  const auto entries = ParseConfig(text);
  if (!entries.ok()) return {std::string(entries.status().message())};
  EXPECT_EQ(entries->size(), 1u) << text;
  return entries->front().values;
}

TEST(ConfigFileTest, AValueIsTakenAsItStands) {
  EXPECT_THAT(ConfigValues("x = \"/srv/db#1\"  # a comment"), ElementsAre("/srv/db#1"));
  EXPECT_THAT(ConfigValues("x=\"a \\\"b\\\" \\\\ c=d, [e]\""), ElementsAre("a \"b\" \\ c=d, [e]"));
  EXPECT_THAT(ConfigValues(R"(x = 'C:\"#')"), ElementsAre(R"(C:\"#)"));
  EXPECT_THAT(ConfigValues("\r\n# a comment\r\n x = true\r\n"), ElementsAre("true"));
  EXPECT_THAT(ConfigValues("x = /srv/db 1 # a comment"), ElementsAre("/srv/db 1"));
  EXPECT_THAT(ConfigValues("x = \"\""), ElementsAre(""));
  EXPECT_THAT(ConfigValues("x = [1, \"2,\", # a comment\n  '3]',\n]\n"),
              ElementsAre("1", "2,", "3]"));
  EXPECT_THAT(ConfigValues("x = []"), IsEmpty());
}

TEST(ConfigFileTest, EachStringCanBeWritten) {
  for (const char* text : {"", "#", "a \"b\"", "\\", "\\n", "a\nb\tc\r", "'", "é"}) {
    EXPECT_THAT(ConfigValues("x = " + QuotedForConfig(text)), ElementsAre(text));
  }
}

TEST(ConfigFileTest, AnyBytesAreWrittenHarmlesslyAndReadAgain) {
  Random random(1);
  for (int round = 0; round < 2'000; ++round) {
    std::string text = round % 2 == 0 ? "" : "\U0010FF41\u2028\uFFFD";
    for (int i = 0; i < round % 7; ++i) text += static_cast<char>(random.Next());
    const std::string quoted = QuotedForConfig(text);
    ASSERT_EQ(OneLine(quoted), quoted);
    ASSERT_THAT(ConfigValues("x = " + quoted), ElementsAre(text));
  }
}

TEST(ConfigFileTest, ItIsToml) {
  EXPECT_THAT(ConfigValues("x = \"\"\"\na \"b\" # \\\n  c = 'd'\"\"\"\""),
              ElementsAre("a \"b\" # c = 'd'\""));
  EXPECT_THAT(ConfigValues("x = ['''\n\\''', 1]"), ElementsAre("\\", "1"));
  EXPECT_THAT(ConfigValues("\"x\" = \"\\u00e9\""), ElementsAre("é"));
}

// A node's name or a cluster's id may look like a number.
TEST(ConfigFileTest, NumbersAndDatesKeepTheirSpelling) {
  for (const std::string value : {"0x10", "1_0", "+5", "1.10", "12e45678", "007", "2024-01-01"}) {
    EXPECT_THAT(ConfigValues("x = " + value), ElementsAre(value));
  }
}

TEST(ConfigFileTest, OtherEncodingsKeepTheirBytes) {
  EXPECT_THAT(ConfigValues("# \xF6\x1B\nx = ['\xE9', \"\xE9\x7F\", \xE9]"),
              ElementsAre("\xE9", "\xE9\x7F", "\xE9"));
}

TEST(ConfigFileTest, WarnsOfEachValueThatNeedsQuotes) {
  std::vector<std::string> warnings;
  ASSERT_TRUE(
      ParseConfig("a = [1_0, true]\nb = /srv/db#1\nc = [\n'd', e=f]\ng = “h”", &warnings).ok());
  EXPECT_THAT(warnings, ElementsAre("line 2: this value needs quotes; it is read as \"/srv/db\"",
                                    "line 4: this value needs quotes; it is read as \"e=f\"",
                                    "line 5: this value needs quotes; it is read as \"“h”\" (the "
                                    "line has a curly quote)"));
}

TEST(ConfigFileTest, AllSavedFormsGiveTheSame) {
  constexpr std::string_view kClean = "x = [  # a comment\n  'a',\n  b\n]\n";
  for (const auto& [name, bytes] : EquivalentSavedForms(kClean)) {
    EXPECT_THAT(ConfigValues(bytes), ElementsAre("a", "b")) << name;
  }
  for (const auto& [name, bytes] : WideEncodedForms(kClean)) {
    EXPECT_THAT(ConfigValues(bytes), ElementsAre(HasSubstr(name.substr(0, 6)))) << name;
  }
}

// In quadratic time, each of these lines would take longer than the test may run.
TEST(ConfigFileTest, ALongLineIsRefusedInLinearTime) {
  for (const std::string_view piece : {"QUJD", "''=", "[a"}) {
    std::string line;
    while (line.size() < 2'000'000) line += piece;
    EXPECT_FALSE(ParseConfig(line).ok()) << piece;
  }
}

TEST(ConfigFileTest, ErrorsNameTheLine) {
  struct Case {
    std::string_view text;
    std::string_view error;
  };
  for (const auto& [text, error] : {
           Case{"a = 1\nb = 2\n\na = 3", "line 4: a is given again, after line 1: leave one out"},
           Case{"[section]", "line 1: expected NAME = VALUE"},
           Case{"a = 1\nb.c = 2", "line 2: expected NAME = VALUE; the file has no tables"},
           Case{"[[\n", "line 1: expected"},
           Case{"bootstrap", "line 1: expected '='"},
           Case{"= 1", "line 1: expected keys"},
           Case{"a = 1\nb\u00A0= 2", "(the line has a no-break space)"},
           Case{"a = 1\nb = # 2", "line 2: a value is missing"},
           Case{"a = \"b\nc\"", "line 1: a quote is missing at the end of a value"},
           Case{"a = 'b", "line 1: a quote is missing at the end of a value"},
           Case{"a = \"b\" c", "line 1: expected a comment or whitespace"},
           Case{"a = [1\n2]", "line 2: expected comma or closing ']'"},
           Case{"a = [1,", "line 1: encountered end-of-file"},
           Case{"a = \"C:\\x\"", "line 1: escape sequence '\\x'"},
       }) {
    EXPECT_THAT(ConfigValues(text), ElementsAre(HasSubstr(std::string(error)))) << text;
  }
}

}  // namespace
}  // namespace tidemark::flags
