#include "common/text/text_file.h"

#include <fstream>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/concat.h"
#include "common/text/testing/saved_forms.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr std::string_view kSample = "# é 😀\n  two  words\n\n\"\xEF\xBB\xBF\"\n";

std::vector<std::string> Streamed(TextStream stream, std::string_view bytes, size_t part) {
  std::vector<std::string> seen;
  const auto see = [&](const TextLine& line) {
    seen.push_back(Concat(line.number, " ", line.problem.empty() ? line.text : line.problem,
                          line.truncated ? "…" : ""));
  };
  for (size_t at = 0; at < bytes.size(); at += part) stream.Take(bytes.substr(at, part), see);
  stream.End(see);
  return seen;
}

TEST(TextFileTest, EveryFormHasTheSameLines) {
  for (const SavedForm& form : EquivalentSavedForms(kSample)) {
    std::vector<std::string_view> texts;
    for (const TextLine& line : TextLines(form.bytes)) texts.push_back(line.text);
    EXPECT_THAT(texts, ElementsAre("# é 😀", "  two  words", "\"\xEF\xBB\xBF\"")) << form.name;
    if (!form.name.contains("empty lines")) {
      EXPECT_EQ(CleanText(form.bytes).value(), kSample) << form.name;
    }
  }
}

TEST(TextFileTest, LinesKeepTheirNumbers) {
  EXPECT_EQ(CleanText("\r\n \na\r\r\nb\r \nc\r\rd\n\n").value(), "\n\na\nb\nc\r\rd\n");
  EXPECT_EQ(CleanText("c\r\rd\r").value(), "c\n\nd\n");
  EXPECT_EQ(CleanText("\xEF\xBB\xBF").value(), "");
}

TEST(TextFileTest, ALineKnowsItsMark) {
  EXPECT_EQ(TextLines("x\n\uFEFFy \r\n")[1].with_marks, "\uFEFFy");
}

TEST(TextFileTest, AStreamHasTheSameLinesHoweverItIsCut) {
  for (const SavedForm& form : EquivalentSavedForms(kSample)) {
    std::vector<std::string> whole;
    for (const TextLine& line : TextLines(form.bytes)) {
      whole.push_back(Concat(line.number, " ", line.text));
    }
    for (const size_t part : {1, 2, 5, 1000}) {
      EXPECT_EQ(Streamed(TextStream(), form.bytes, part), whole) << form.name << " " << part;
    }
  }
}

TEST(TextFileTest, ACrDoesNotSplitTheLastLineOfAStreamWithLfs) {
  EXPECT_THAT(Streamed(TextStream(), "a\nb\rc", 1), ElementsAre("1 a", "2 b\rc"));
}

TEST(TextFileTest, AStreamHasLimits) {
  const TextStream stream(5, [](std::string_view line) { return line.starts_with("P") ? 9 : 0; });
  EXPECT_THAT(Streamed(stream, "\uFEFFP2345\n123456\n", 3), ElementsAre("1 P2345", "2 12345…"));
}

TEST(TextFileTest, WideEncodingsAreNamed) {
  const std::string path = ::testing::TempDir() + "/text_file";
  for (const std::string_view before : {"", "saved as UTF-8\n"}) {
    for (const SavedForm& form : WideEncodedForms(kSample)) {
      const std::string message = Concat(before.empty() ? 1 : 2, ": the text is ",
                                         form.name.substr(0, 6), "; save it as UTF-8");
      std::ofstream(path) << before << form.bytes;
      EXPECT_EQ(ReadTextFile(path).status().message(), Concat(path, ":", message)) << form.name;
      EXPECT_THAT(Streamed(TextStream(), form.bytes, 1)[0], HasSubstr(form.name.substr(0, 6)));
    }
  }
  for (const SavedForm& form : WideEncodedForms("\n\n#水\nab\n")) {
    EXPECT_THAT(CleanText(form.bytes).status().ToString(), HasSubstr(form.name.substr(0, 6)));
  }
}

TEST(TextFileTest, ZerosAreNoEncoding) { EXPECT_TRUE(CleanText(std::string(9, '\0')).ok()); }

}  // namespace
}  // namespace tidemark
