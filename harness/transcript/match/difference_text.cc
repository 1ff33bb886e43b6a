#include "harness/transcript/match/difference_text.h"

#include <algorithm>
#include <cstddef>

#include "common/base/concat.h"
#include "common/base/utf8.h"
#include "common/text/one_line.h"
#include "harness/transcript/lines.h"

namespace tidemark::transcript {
namespace {

constexpr size_t kMaxLine = 2000;
constexpr size_t kMaxFields = 12;

std::string MarkedLine(std::string_view label, std::string_view colour, const Marked& marked,
                       bool coloured) {
  if (marked.text.size() > kMaxLine) return Concat(label, Shortened(marked.text), "\n");
  std::string line(label);
  std::string under(label.size(), ' ');
  size_t at = 0;
  for (const auto& [begin, end] : marked.marks) {
    const std::string_view text = marked.text;
    const std::string plain = OneLine(text.substr(at, begin - at));
    const std::string part = OneLine(text.substr(begin, end - begin));
    ConcatTo(&line, plain, Coloured(coloured, colour, part));
    under.append(CountCodePoints(plain), ' ').append(CountCodePoints(part), '^');
    at = end;
  }
  ConcatTo(&line, OneLine(marked.text.substr(at)), "\n");
  if (!coloured && !marked.marks.empty()) ConcatTo(&line, under, "\n");
  return line;
}

}  // namespace

std::string Coloured(bool on, std::string_view colour, std::string_view text) {
  return on ? Concat("\033[", colour, "m", text, "\033[0m") : std::string(text);
}

std::string WithoutColours(std::string_view report) {
  std::string plain;
  for (size_t i = 0; i < report.size(); ++i) {
    if (report.substr(i, 2) == "\033[") {
      i = std::min(report.find('m', i), report.size());
    } else {
      plain += report[i];
    }
  }
  return plain;
}

std::string Shortened(std::string_view text) { return Shortened(text, kMaxLine); }

std::string DifferenceText(const Difference& difference, bool colour,
                           std::string_view actual_label) {
  std::string text = Concat(MarkedLine("  expected  ", "31", difference.expected, colour),
                            MarkedLine(actual_label, "32", difference.actual, colour));
  const size_t shown = std::min(difference.fields.size(), kMaxFields);
  for (size_t i = 0; i < shown; ++i)
    ConcatTo(&text, "  differs   ", OneLine(difference.fields[i]), "\n");
  if (shown < difference.fields.size()) {
    ConcatTo(&text, "  differs   … and in ", difference.fields.size() - shown, " more fields\n");
  }
  return text;
}

}  // namespace tidemark::transcript
