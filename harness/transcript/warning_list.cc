#include "harness/transcript/warning_list.h"

#include <algorithm>
#include <iterator>
#include <map>

#include "common/base/concat.h"
#include "common/text/one_line.h"
#include "harness/transcript/lines.h"

namespace tidemark::transcript {

std::vector<Warning> Renumbered(std::vector<Warning> warnings, std::string_view from,
                                std::string_view to) {
  if (warnings.empty() || from == to) return warnings;
  std::map<size_t, size_t> numbers = {{0, 1}};
  for (const auto& [old, now] : CommonLines(SplitLines(from), SplitLines(to)))
    numbers[old + 1] = now + 1;
  for (Warning& warning : warnings)
    warning.line = static_cast<int>(std::prev(numbers.upper_bound(warning.line))->second);
  return warnings;
}

std::string Formatted(const Warning& warning) {
  return Concat(warning.line, ": warning: ", warning.text);
}

std::string WarningsText(std::string_view path, std::vector<Warning> warnings) {
  constexpr size_t kMaxWarnings = 20;
  std::ranges::stable_sort(warnings, {}, &Warning::line);
  std::string text;
  for (size_t i = 0; i < std::min(warnings.size(), kMaxWarnings); ++i)
    ConcatTo(&text, OneLine(Concat(path, ":", Formatted(warnings[i]))), "\n");
  if (warnings.size() > kMaxWarnings)
    ConcatTo(&text, "… and ", warnings.size() - kMaxWarnings, " more warnings\n");
  return text;
}

}  // namespace tidemark::transcript
