// Tries each pattern in each position of a line, in each kind of line and each match mode.
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_replace.h"
#include "common/base/concat.h"
#include "gtest/gtest.h"
#include "harness/transcript/match/comparer.h"
#include "harness/transcript/play/prohibitions.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {
namespace {

struct PatternRow {
  std::string pattern;
  std::string fits;
  std::string misfit;  // empty if all values fit
};

struct PositionRow {
  std::string line;     // has @ in place of the pattern
  std::string message;  // has @ in place of the value
  std::string path;     // for `redact`; empty if no path leads there
  bool needs_string = false;
};

class PatternTable : public ::testing::Test {
 protected:
  // The cell's own lines begin at this index. The line above them captures 7 as $index.
  static constexpr size_t kLine = 2;
  static constexpr MatchMode kModes[] = {MatchMode::kJson, MatchMode::kBytes,
                                         MatchMode::kBytesIfPossible};

  struct Cell {
    std::string pattern, path;
    std::string line, line_without_pattern;
    std::string message;
    bool fits = false;
  };

  static std::string Body(const std::string& body) {
    return Concat(R"({"src": "n1", "dest": "c1", "body": )", body, "}");
  }
  static std::string Value(const std::string& value) {
    return Body(Concat(R"({"text": "café \"a,b\": \\", "value": )", value, "}"));
  }

  static std::vector<PatternRow> Patterns() {
    return {{R"("<any>")", R"("café")", ""},
            {R"("<1..5>")", "5", "6"},
            {R"("<1..>")", "1", "0"},
            {R"("<..5>")", "-1.5", R"("1")"},
            {R"("</café|n[1-3]/>")", R"("café")", R"("cafés")"},
            {R"("$index")", "7", "8"},
            {R"("$index+1")", "8", "7"},
            {R"("$index-1")", "6", "7"},
            {R"("$new")", R"(["é"])", ""},
            {R"({"é": 1, "...": "<any>"})", R"({"é": 1, "b": 2})", R"({"é": 2, "b": 2})"},
            {R"(["<any_order>", 1, "é"])", R"(["é", 1])", R"(["é", 2])"},
            {R"("<<any>")", R"("<any>")", "1"},
            {R"("$$index")", R"("$index")", "7"}};
  }

  static std::vector<PositionRow> Positions() {
    const auto same = [](const std::string& text, const char* path, bool needs_string = false) {
      return PositionRow{text, text, path, needs_string};
    };
    return {same(R"({"src": @, "dest": "c1", "body": {"text": "é"}})", "", true),
            same(R"({"src": "n1", "dest": @, "body": {"text": "é"}})", "", true),
            same(Body("@"), "body"),
            same(Value("@"), "body.value"),
            same(Value(R"({"a": {"b": @}})"), "body.value.a.b"),
            same(Value("[@]"), "body.value.*"),
            {Value(R"({"a": @, "...": "<any>"})"), Value(R"({"z": 0, "a": @})"), "body.value.a"},
            {Value(R"(["<any_order>", @, null])"), Value("[null, @]"), ""}};
  }

  // Lines and messages spell é directly, or as Python's json.dumps does.
  static std::vector<Cell> Cells() {
    std::vector<Cell> cells;
    for (const PatternRow& row : Patterns()) {
      for (const PositionRow& position : Positions()) {
        if (position.needs_string && row.pattern[0] != '"') continue;
        for (const int escapes : {0, 1, 2, 3}) {
          const auto fill = [](const std::string& text, const std::string& value, bool escape) {
            return absl::StrReplaceAll(absl::StrReplaceAll(text, {{"@", value}}),
                                       {{"é", escape ? "\\u00e9" : "é"}});
          };
          for (const std::string& value : {row.fits, row.misfit}) {
            if (value.empty()) continue;
            cells.push_back({row.pattern, position.path,
                             fill(position.line, row.pattern, (escapes & 1) != 0),
                             fill(position.line, "0", (escapes & 1) != 0),
                             fill(position.message, value, (escapes & 2) != 0), value == row.fits});
          }
        }
      }
    }
    return cells;
  }

  // Returns a comparer for a transcript that ends with `lines`.
  LineComparer& Read(const std::string& lines, MatchMode mode) {
    comparer_.reset();
    script_ =
        ParseScript(Concat(R"({"start": ["n1"]})", "\n", Body(R"("$index")"), "\n", lines)).value();
    LineComparer& comparer = comparer_.emplace(script_, mode);
    EXPECT_TRUE(comparer.MatchAndBind(kLine - 1, Body("7")));
    return comparer;
  }

  Script script_;
  std::optional<LineComparer> comparer_;
};

TEST_F(PatternTable, AnExpectedLineMatchesExactlyTheValuesThatFit) {
  for (const Cell& cell : Cells()) {
    for (const MatchMode mode : kModes) {
      EXPECT_EQ(Read(cell.line, mode).MatchAndBind(kLine, cell.message), cell.fits)
          << cell.line << cell.message << static_cast<int>(mode);
    }
  }
}

TEST_F(PatternTable, OnlyTheModeForBytesRejectsOtherSpacing) {
  for (const Cell& cell : Cells()) {
    for (const MatchMode mode : kModes) {
      for (const char* spacing : {R"("body":)", R"("body":  )", R"("body" : )"}) {
        const std::string message = absl::StrReplaceAll(cell.message, {{R"("body": )", spacing}});
        EXPECT_EQ(Read(cell.line, mode).MatchAndBind(kLine, message),
                  cell.fits && mode != MatchMode::kBytes)
            << cell.line << message << static_cast<int>(mode);
      }
    }
  }
}

TEST_F(PatternTable, ALineOfAGroupInAnyOrderFindsItsMessage) {
  const std::string other = R"({"exit": {"node": "n1", "status": 0}})";
  for (const Cell& cell : Cells()) {
    if (!cell.fits) continue;
    for (const MatchMode mode : kModes) {
      EXPECT_EQ(Read(Concat(cell.line, "\n", other), mode)
                    .MatchLinesToMessages({kLine, kLine + 1}, {other, cell.message}),
                (std::vector<size_t>{1, 0}))
          << cell.line << cell.message << static_cast<int>(mode);
    }
  }
}

TEST_F(PatternTable, ANeverForbidsExactlyTheValuesThatFit) {
  for (const Cell& cell : Cells()) {
    const LineComparer& comparer = Read(Concat(R"({"never": )", cell.line, "}"), MatchMode::kJson);
    Prohibitions prohibitions(script_, comparer.captures());
    prohibitions.Activate(kLine);
    EXPECT_EQ(prohibitions.FindViolatedLine(cell.message).has_value(), cell.fits)
        << cell.line << cell.message;
  }
}

TEST_F(PatternTable, ARedactionMatchesExactlyTheValuesThatFit) {
  for (const Cell& cell : Cells()) {
    if (cell.path.empty() || !cell.pattern.starts_with("\"<")) continue;
    const std::string lines = Concat(cell.line_without_pattern, "\n", R"({"redact": {")", cell.path,
                                     "\": ", cell.pattern, "}}");
    for (const MatchMode mode : kModes) {
      script_ = ParseScript(Concat(R"({"start": ["n1"]})", "\n", lines)).value();
      EXPECT_EQ(LineComparer(script_, mode).MatchAndBind(1, cell.message), cell.fits)
          << lines << cell.message << static_cast<int>(mode);
    }
  }
}

TEST_F(PatternTable, ANeverDefinesNoCaptureForLaterLines) {
  const std::string first =
      Concat(R"({"start": ["n1"]})", "\n", R"({"never": )", Value(R"("$v")"), "}\n");
  EXPECT_FALSE(ParseScript(first + Value(R"("$v+1")")).ok());
  EXPECT_FALSE(ParseScript(Concat(first, R"({"never": )", Value(R"("$v+1")"), "}")).ok());
}

}  // namespace
}  // namespace tidemark::transcript
