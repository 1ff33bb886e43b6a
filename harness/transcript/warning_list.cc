#include "harness/transcript/warning_list.h"

#include <algorithm>
#include <functional>
#include <span>

#include "absl/strings/str_replace.h"
#include "common/base/concat.h"
#include "common/text/one_line.h"
#include "harness/transcript/update/changes.h"

namespace tidemark::transcript {

std::vector<Warning> Appended(std::vector<Warning> all, const std::vector<Warning>& more) {
  all.insert(all.end(), more.begin(), more.end());
  return all;
}

std::vector<Warning> Renumbered(std::vector<Warning> warnings, std::string_view from,
                                std::string_view to) {
  if (warnings.empty() || from == to) return warnings;
  const LineMap number_of(from, to);
  for (Warning& warning : warnings) {
    warning.line = number_of(warning.line);
    if (warning.cited_line != 0) warning.cited_line = number_of(warning.cited_line);
  }
  return warnings;
}

Severity GravestOf(const std::vector<Warning>& warnings) {
  Severity gravest = Severity::kAdvice;
  for (const Warning& warning : warnings) gravest = std::max(gravest, SeverityOf(warning.kind));
  return gravest;
}

void SortBySeverity(std::vector<Warning>* warnings) {
  std::ranges::stable_sort(*warnings, std::greater(),
                           [](const Warning& warning) { return SeverityOf(warning.kind); });
}

std::string FullText(const Warning& warning) {
  if (warning.cited_line == 0) return warning.text;
  return absl::StrReplaceAll(warning.text, {{"$0", Concat(warning.cited_line)}});
}

std::string Formatted(const Warning& warning) {
  return Concat(warning.line, ": warning: ", FullText(warning));
}

std::string WarningsText(std::string_view path, std::vector<Warning> warnings) {
  constexpr size_t kMaxWarnings = 20;
  std::ranges::stable_sort(warnings, {}, &Warning::line);
  SortBySeverity(&warnings);
  const std::span shown(warnings.data(), std::min(warnings.size(), kMaxWarnings));
  std::ranges::stable_sort(shown, {}, &Warning::line);
  std::string text;
  for (const Warning& warning : shown)
    ConcatTo(&text, OneLine(Concat(path, ":", Formatted(warning))), "\n");
  if (warnings.size() > kMaxWarnings)
    ConcatTo(&text, "… and ", warnings.size() - kMaxWarnings, " more warnings\n");
  return text;
}

}  // namespace tidemark::transcript
