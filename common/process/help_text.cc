#include "common/process/help_text.h"

#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "common/base/concat.h"
#include "common/base/utf8.h"
#include "common/process/units.h"
#include "common/text/word_wrap.h"

namespace tidemark {
namespace {

constexpr size_t kTextColumn = 30;  // packaging/manuals.py relies on this column
constexpr size_t kLineWidth = 100;
constexpr std::string_view kNoMax = "1000000000";  // the upper bound of AtLeast (counts.h)

// Removes a CLI11 check such as ":INT in [1 - 9]" from `*type`, and returns the text between
// `opening` and `closing`.
std::string TakeCheck(std::string_view opening, char closing, std::string* type) {
  const size_t open = type->find(opening);
  const size_t colon = type->rfind(':', open);
  const size_t close = type->find(closing, open);
  if (close == std::string::npos || colon == std::string::npos) return "";
  std::string inside = type->substr(open + opening.size(), close - open - opening.size());
  type->erase(colon, close + 1 - colon);
  return inside;
}

}  // namespace

std::string HelpEntry(const OptionHelp& option) {
  std::vector<std::string> facts;
  if (option.is_required) facts.emplace_back("required");
  std::string value = absl::StrReplaceAll(option.type, {{":NONNEGATIVE", ""}, {":POSITIVE", ""}});
  if (const std::string range = TakeCheck(" in [", ']', &value); !range.empty()) {
    const std::pair<std::string, std::string> bounds = absl::StrSplit(range, " - ");
    facts.push_back(bounds.second == kNoMax ? Concat("at least ", bounds.first)
                                            : Concat("from ", bounds.first, " to ", bounds.second));
  }
  if (const std::string choices = TakeCheck("{", '}', &value); !choices.empty()) {
    value = absl::StrReplaceAll(choices, {{",", "|"}});
  }
  if (value == "INT" || value == "UINT") value = "N";
  if (const std::optional<BaseUnit> unit = UnitOfFlag(option.names); unit && value == "N") {
    value = unit == BaseUnit::kBytes || unit == BaseUnit::kBytesPerSecond ? "SIZE" : "DURATION";
  }
  if (value == "FLOAT") value = "NUMBER";
  std::string usual = option.default_value;
  if (usual.starts_with('['))
    usual = absl::StrReplaceAll(usual, {{"[", ""}, {"]", ""}, {",", " "}});
  if (!usual.empty()) facts.push_back(Concat("default ", usual));
  if (!option.variable.empty()) facts.push_back(Concat("variable ", option.variable));
  std::string text = option.description;
  if (!facts.empty()) ConcatTo(&text, " (", absl::StrJoin(facts, "; "), ")");
  return HelpEntry(Concat(option.names, value.empty() ? "" : " ", value), text);
}

std::string HelpEntry(std::string_view left, std::string_view text) {
  std::string lines = Concat("  ", left);
  const std::string wrapped = WrapWords(text, kTextColumn, kLineWidth);
  if (wrapped.empty()) return lines + "\n";
  // Start the text on a new line unless at least two spaces can separate the columns.
  if (lines.size() + 2 > kTextColumn) {
    lines.append("\n").append(kTextColumn, ' ');
  } else {
    lines.append(kTextColumn - CountCodePoints(lines), ' ');
  }
  return Concat(lines, wrapped, "\n");
}

}  // namespace tidemark
