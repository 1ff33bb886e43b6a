#include "harness/transcript/match/difference_text.h"

#include <algorithm>
#include <cstddef>

#include "common/base/concat.h"
#include "common/base/utf8.h"
#include "common/text/one_line.h"
#include "harness/transcript/lines.h"

namespace tidemark::transcript {
namespace {

constexpr size_t kMaxLineBytes = 2000;
constexpr size_t kMaxFieldsShown = 12;

std::string FormatHighlightedLine(std::string_view label, std::string_view colour_code,
                                  const HighlightedText& highlighted, bool uses_colour) {
  if (highlighted.text.size() > kMaxLineBytes) {
    return Concat(label, Shortened(highlighted.text), "\n");
  }
  std::string line(label);
  std::string caret_line(label.size(), ' ');
  size_t offset = 0;
  for (const auto& [begin, end] : highlighted.ranges) {
    const std::string_view text = highlighted.text;
    const std::string equal_part = OneLine(text.substr(offset, begin - offset));
    const std::string differing_part = OneLine(text.substr(begin, end - begin));
    ConcatTo(&line, equal_part, Colourize(uses_colour, colour_code, differing_part));
    caret_line.append(CountCodePoints(equal_part), ' ')
        .append(CountCodePoints(differing_part), '^');
    offset = end;
  }
  ConcatTo(&line, OneLine(highlighted.text.substr(offset)), "\n");
  if (!uses_colour && !highlighted.ranges.empty()) ConcatTo(&line, caret_line, "\n");
  return line;
}

}  // namespace

std::string Colourize(bool is_enabled, std::string_view colour_code, std::string_view text) {
  return is_enabled ? Concat("\033[", colour_code, "m", text, "\033[0m") : std::string(text);
}

std::string WithoutColours(std::string_view report) {
  std::string uncoloured;
  for (size_t i = 0; i < report.size(); ++i) {
    if (report.substr(i, 2) == "\033[") {
      i = std::min(report.find('m', i), report.size());
    } else {
      uncoloured += report[i];
    }
  }
  return uncoloured;
}

std::string Shortened(std::string_view text) { return Shortened(text, kMaxLineBytes); }

std::string FormatDifference(const Difference& difference, bool uses_colour,
                             std::string_view actual_label) {
  std::string text =
      Concat(FormatHighlightedLine("  expected  ", "31", difference.expected, uses_colour),
             FormatHighlightedLine(actual_label, "32", difference.actual, uses_colour));
  const size_t shown_count = std::min(difference.field_descriptions.size(), kMaxFieldsShown);
  for (size_t i = 0; i < shown_count; ++i) {
    ConcatTo(&text, "  differs   ", OneLine(difference.field_descriptions[i]), "\n");
  }
  if (shown_count < difference.field_descriptions.size()) {
    ConcatTo(&text, "  differs   … and in ", difference.field_descriptions.size() - shown_count,
             " more fields\n");
  }
  return text;
}

}  // namespace tidemark::transcript
