#include "harness/transcript/warning_list.h"

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <map>

#include "common/base/concat.h"
#include "common/text/one_line.h"
#include "harness/transcript/lines.h"

namespace tidemark::transcript {

int LineOfWarning(const std::string& warning) {
  return static_cast<int>(std::strtol(warning.c_str(), nullptr, 10));
}

std::vector<std::string> Renumbered(std::vector<std::string> warnings, std::string_view from,
                                    std::string_view to) {
  if (warnings.empty() || from == to) return warnings;
  std::map<size_t, size_t> numbers = {{0, 1}};
  for (const auto& [old, now] : CommonLines(SplitLines(from), SplitLines(to)))
    numbers[old + 1] = now + 1;
  for (std::string& warning : warnings) {
    const size_t number = std::prev(numbers.upper_bound(LineOfWarning(warning)))->second;
    warning.replace(0, warning.find(':'), Concat(number));
  }
  return warnings;
}

std::string WarningsText(std::string_view path, std::vector<std::string> warnings) {
  constexpr size_t kMaxWarnings = 20;
  std::ranges::stable_sort(warnings, {}, LineOfWarning);
  std::string text;
  for (size_t i = 0; i < std::min(warnings.size(), kMaxWarnings); ++i)
    ConcatTo(&text, OneLine(Concat(path, ":", warnings[i])), "\n");
  if (warnings.size() > kMaxWarnings)
    ConcatTo(&text, "… and ", warnings.size() - kMaxWarnings, " more warnings\n");
  return text;
}

}  // namespace tidemark::transcript
