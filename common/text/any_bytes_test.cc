// Whatever bytes go into an escaping function, well-formed and harmless text comes out.
#include <algorithm>
#include <clocale>
#include <cstdlib>
#include <cwchar>
#include <fstream>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/concat.h"
#include "common/base/random.h"
#include "common/text/one_line.h"
#include "common/text/shell_word.h"
#include "common/text/whole_file.h"
#include "common/text/xml_text.h"
#include "gtest/gtest.h"

namespace tidemark {
namespace {

// Random bytes, mixed with what means something to a terminal, to XML or to a shell.
std::vector<std::string> AnyTexts(size_t count) {
  const std::vector<std::string_view> pieces = {"\x1b[2J",
                                                "\u009b",
                                                "\u202e",
                                                "\u2067",
                                                "\u061c",
                                                "\u2028",
                                                "\uffff",
                                                "\ufffe",
                                                "\xed\xa0\x80",
                                                "\xf4\x90\x80\x80",
                                                "\xc0\x8a",
                                                "\xe2\x80",
                                                "é",
                                                "😀",
                                                "\n",
                                                "\r",
                                                "\t",
                                                " ",
                                                "<",
                                                "]]>",
                                                "&",
                                                "&lt;",
                                                "\"",
                                                "'",
                                                "\\",
                                                "$(echo x)",
                                                "`echo x`",
                                                "$HOME",
                                                "*",
                                                "~",
                                                "#",
                                                ";",
                                                "!",
                                                "%s",
                                                "-",
                                                "=",
                                                "{a,b}",
                                                "a",
                                                "7"};
  Random random(1);
  std::vector<std::string> texts(count);
  for (std::string& text : texts) {
    for (int64_t left = random.Between(0, 6); left > 0; --left) {
      if (random.Between(0, 3) == 0) {
        text += static_cast<char>(random.Next());
      } else {
        text += pieces[random.Next() % pieces.size()];
      }
    }
  }
  return texts;
}

// Decodes with the C library, so that the check shares nothing with the functions.
bool IsHarmless(std::string_view text, std::wstring_view allowed = L"") {
  static const locale_t utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  const locale_t before = uselocale(utf8);
  std::wstring wide(text.size() + 1, 0);
  const size_t size = std::mbstowcs(wide.data(), std::string(text).c_str(), wide.size());
  uselocale(before);
  if (size > text.size() || text.contains('\0')) return false;
  wide.resize(size);
  constexpr std::wstring_view kLayout =
      L"\x061c\x200e\x200f\x2028\x2029\x202a\x202b\x202c\x202d\x202e\x2066\x2067\x2068\x2069";
  return std::ranges::all_of(wide, [&](wchar_t c) {
    const bool control = c < 0x20 || (c >= 0x7F && c <= 0x9F);
    return allowed.contains(c) || (!control && c <= 0x10FFFF && !kLayout.contains(c));
  });
}

TEST(AnyBytes, StayTextOnATerminal) {
  for (const std::string& text : AnyTexts(20'000)) {
    SCOPED_TRACE(OneLine(text));
    ASSERT_TRUE(IsHarmless(OneLine(text)));
    ASSERT_TRUE(IsHarmless(OneLine(text, 5)));
    ASSERT_TRUE(IsHarmless(OneLineOfJson(text)));
    ASSERT_TRUE(IsHarmless(ManyLines(text), L"\n\t"));
    ASSERT_EQ(OneLine(text) == text, IsHarmless(text));
  }
}

TEST(AnyBytes, StayTextInXml) {
  for (const std::string& text : AnyTexts(20'000)) {
    SCOPED_TRACE(OneLine(text));
    const std::string xml = XmlText(text);
    ASSERT_TRUE(IsHarmless(xml, L"\n\t"));
    for (const char* forbidden : {"<", ">", "\"", "\ufffe", "\uffff"}) {
      ASSERT_EQ(xml.find(forbidden), xml.npos);
    }
    std::string parsed;
    for (size_t at = 0; at < xml.size(); ++at) {
      if (xml[at] != '&') {
        parsed += xml[at];
        continue;
      }
      const std::string name = xml.substr(at, xml.find(';', at) - at);
      ASSERT_TRUE(name == "&amp" || name == "&lt" || name == "&gt" || name == "&quot");
      parsed += std::string_view("&<>\"")[std::string_view("algq").find(name[1])];
      at += name.size();
    }
    if (IsHarmless(text, L"\n\t") && !text.contains("\xef\xbf")) {
      ASSERT_EQ(parsed, text);
    }
  }
}

TEST(AnyBytes, ComeBackFromAShell) {
  const std::string path = ::testing::TempDir() + "/words";
  std::string script, expected;
  for (std::string& text : AnyTexts(600)) {
    std::erase(text, '\0');
    const std::string word = ShellWord(text);
    ASSERT_TRUE(IsHarmless(word)) << OneLine(text);
    ConcatTo(&script, "printf '[%s]' ", word, "\n");
    ConcatTo(&expected, "[", text, "]");
  }
  std::ofstream(path) << script;
  for (const char* shell : {"sh", "bash"}) {
    const std::string command = Concat(shell, " ", ShellWord(path), " >", ShellWord(path + ".out"));
    ASSERT_EQ(std::system(command.c_str()), 0);
    EXPECT_EQ(ReadWholeFile(path + ".out").value(), expected) << shell;
  }
}

TEST(ShellWord, HasQuotesOnlyIfItNeedsThem) {
  EXPECT_EQ(ShellWord("testdata/a_b-1.jsonl"), "testdata/a_b-1.jsonl");
  EXPECT_EQ(ShellWord("--seed=5"), "--seed=5");
  EXPECT_EQ(ShellPath("-a b"), "'./-a b'");
  EXPECT_EQ(ShellWord("a=b"), "'a=b'");
  EXPECT_EQ(ShellWord("it's é"), R"('it'\''s é')");
}

}  // namespace
}  // namespace tidemark
