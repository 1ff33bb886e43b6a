#include "harness/transcript/warning_list.h"

#include <algorithm>
#include <functional>
#include <span>

#include "absl/strings/str_replace.h"
#include "common/base/concat.h"
#include "common/text/one_line.h"
#include "harness/transcript/update/changes.h"

namespace tidemark::transcript {

std::vector<Warning> ConcatWarnings(std::vector<Warning> warnings,
                                    const std::vector<Warning>& extra) {
  warnings.append_range(extra);
  return warnings;
}

std::vector<Warning> RenumberWarnings(std::vector<Warning> warnings, std::string_view from_text,
                                      std::string_view to_text) {
  if (warnings.empty() || from_text == to_text) return warnings;
  const LineNumberMap to_new_line(from_text, to_text);
  for (Warning& warning : warnings) {
    warning.line_number = to_new_line(warning.line_number);
    if (warning.cited_line_number != 0) {
      warning.cited_line_number = to_new_line(warning.cited_line_number);
    }
  }
  return warnings;
}

Severity MaxSeverity(const std::vector<Warning>& warnings) {
  Severity max_severity = Severity::kAdvice;
  for (const Warning& warning : warnings) {
    max_severity = std::max(max_severity, SeverityOf(warning.kind));
  }
  return max_severity;
}

void SortBySeverity(std::vector<Warning>* warnings) {
  std::ranges::stable_sort(*warnings, std::greater(),
                           [](const Warning& warning) { return SeverityOf(warning.kind); });
}

std::string ExpandWarningText(const Warning& warning) {
  if (warning.cited_line_number == 0) return warning.text;
  return absl::StrReplaceAll(warning.text, {{"$0", Concat(warning.cited_line_number)}});
}

std::string FormatWarning(const Warning& warning) {
  return Concat(warning.line_number, ": warning: ", ExpandWarningText(warning));
}

std::string FormatWarnings(std::string_view path, std::vector<Warning> warnings) {
  constexpr size_t kMaxWarnings = 20;
  std::ranges::stable_sort(warnings, {}, &Warning::line_number);
  SortBySeverity(&warnings);
  const std::span shown_warnings(warnings.data(), std::min(warnings.size(), kMaxWarnings));
  std::ranges::stable_sort(shown_warnings, {}, &Warning::line_number);
  std::string text;
  for (const Warning& warning : shown_warnings) {
    ConcatTo(&text, OneLine(Concat(path, ":", FormatWarning(warning))), "\n");
  }
  if (warnings.size() > kMaxWarnings) {
    ConcatTo(&text, "… and ", warnings.size() - kMaxWarnings, " more warnings\n");
  }
  return text;
}

}  // namespace tidemark::transcript
