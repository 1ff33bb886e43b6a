#include "harness/transcript/recap.h"

#include <algorithm>
#include <functional>

#include "common/base/concat.h"
#include "common/text/one_line.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/match/difference_text.h"

namespace tidemark::transcript {
namespace {

// Returns how many screen rows `line` needs. Counts one column per byte, so it may overestimate.
size_t CountScreenRows(std::string_view line, ScreenSize screen) {
  return std::max<size_t>(1, (WithoutColours(line).size() + screen.columns - 1) / screen.columns);
}

}  // namespace

std::string RepeatFirstFailure(std::string_view path, std::string_view printed_output,
                               ScreenSize screen) {
  constexpr size_t kRowsBelow = 3;  // rows for the summary and the shell's prompt
  const Lines lines = SplitLines(printed_output);
  const std::string location = OneLine(path) + ":";
  const auto headline = std::ranges::find_if(
      lines, [&](std::string_view line) { return WithoutColours(line).starts_with(location); });
  size_t row_count = kRowsBelow;
  for (auto line = headline; line != lines.end(); ++line) {
    row_count += CountScreenRows(*line, screen);
  }
  if (headline == lines.end() || row_count <= screen.rows) return "";

  // Collect the indented lines below the headline. If there are "differs" lines, keep only those,
  // because they are shorter than the full messages.
  Lines details(headline + 1, std::find_if(headline + 1, lines.end(), [](std::string_view line) {
                  return !line.starts_with("  ");
                }));
  const auto is_differs_line = [](std::string_view line) { return line.starts_with("  differs "); };
  if (std::ranges::any_of(details, is_differs_line)) {
    std::erase_if(details, std::not_fn(is_differs_line));
  }
  std::string recap = Concat("The first failure again:\n", *headline, "\n");
  row_count = 1 + CountScreenRows(*headline, screen);
  for (const std::string_view line : details) {
    row_count += CountScreenRows(line, screen);
    if (row_count > screen.rows / 2) return recap + "  …\n\n";
    ConcatTo(&recap, line, "\n");
  }
  return recap + "\n";
}

}  // namespace tidemark::transcript
