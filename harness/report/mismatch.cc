#include "harness/report/mismatch.h"

#include <algorithm>
#include <string>

#include "common/base/utf8.h"

namespace tidemark::report {
namespace {

// Splits `text` into alternating plain and highlighted parts, at ANSI colour codes or where
// `carets` has "^".
std::vector<std::string> SplitAtHighlights(std::string_view text, std::string_view carets) {
  std::vector<std::string> parts(1);
  size_t column = 0;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\033') {
      i = std::min(text.find('m', i), text.size());
      parts.emplace_back();
      continue;
    }
    if (!carets.empty() && !IsContinuationByte(text[i])) {
      const bool is_highlighted = column < carets.size() && carets[column] == '^';
      if (is_highlighted != (parts.size() % 2 == 0)) parts.emplace_back();
      ++column;
    }
    parts.back().push_back(text[i]);
  }
  return parts;
}

std::string_view TakeLine(std::string_view* text) {
  const std::string_view line = text->substr(0, text->find('\n'));
  text->remove_prefix(std::min(line.size() + 1, text->size()));
  return line;
}

}  // namespace

std::vector<DiffLine> ParseDiffLines(std::string_view report) {
  std::vector<DiffLine> diff;
  TakeLine(&report);
  while (report.starts_with("  ")) {
    const std::string_view line = TakeLine(&report);
    const size_t label_end = line.find("  ", 2);
    const size_t text_begin = line.find_first_not_of(' ', label_end);
    const size_t next_line_indent = report.find_first_not_of(' ');
    const bool is_highlighted = next_line_indent != report.npos && report[next_line_indent] == '^';
    std::string_view carets = is_highlighted ? TakeLine(&report) : "";
    if (text_begin == line.npos) continue;
    carets.remove_prefix(std::min(text_begin, carets.size()));
    const std::string label(line.substr(2, label_end - 2));
    // Skip "differs" lines, which the problem's text already contains.
    if (label != "differs") {
      diff.push_back({label, SplitAtHighlights(line.substr(text_begin), carets)});
    }
  }
  return diff;
}

}  // namespace tidemark::report
