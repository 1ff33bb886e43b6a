#include "harness/transcript/update/update_warnings.h"

#include <algorithm>
#include <set>
#include <string>

#include "common/base/concat.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/report.h"
#include "harness/transcript/update/suspicious_replies.h"
#include "harness/transcript/update/weakening.h"
#include "harness/transcript/warning_list.h"

namespace tidemark::transcript {
namespace {

// Returns the warnings of `after`, prefixing the new ones with "with the change, ".
std::vector<Warning> LabelNewParseWarnings(const Script& before, const Script& after) {
  std::set<std::string> old_warnings;
  for (const Warning& warning : before.warnings) old_warnings.insert(warning.text);
  std::vector<Warning> warnings = after.warnings;
  for (Warning& warning : warnings) {
    if (!old_warnings.contains(warning.text)) warning.text.insert(0, "with the change, ");
  }
  return warnings;
}

std::vector<Warning> CrashWarnings(const std::vector<LineChange>& changes) {
  std::vector<Warning> warnings;
  for (const LineChange& crash : FindNewCrashes(changes)) {
    warnings.push_back({WarningKind::kCrash, static_cast<int>(crash.new_line),
                        Concat("the change records a crash: ",
                               DescribeExit(ParseLinesAsJson({*crash.new_text})[0]),
                               ". A repaired node would then fail")});
  }
  return warnings;
}

}  // namespace

std::vector<Warning> CollectUpdateWarnings(const Script& before,
                                           const std::vector<LineChange>& changes,
                                           const UpdatedTranscript& updated, bool uses_real_clock,
                                           bool include_text_warnings) {
  const std::vector<Warning> early_write_warnings =
      uses_real_clock ? WarnOfWritesBeforeElection(updated.script, updated.playback_result, changes)
                      : std::vector<Warning>();
  std::vector<Warning> reply_warnings =
      ConcatWarnings(updated.varying_read_warnings, early_write_warnings);
  std::vector<Warning> text_warnings =
      RenumberWarnings(before.warnings, before.source, updated.script.source);
  if (include_text_warnings) {
    reply_warnings = ConcatWarnings(reply_warnings, WarnOfWeakenedReplies(before, updated));
    text_warnings = ConcatWarnings(
        LabelNewParseWarnings(before, updated.script),
        RenumberWarnings(CrashWarnings(changes), updated.text, updated.script.source));
  }
  // Keep one warning for each request: the gravest, and then the first, which is the most specific.
  SortBySeverity(&reply_warnings);
  std::set<int> warned_lines;
  std::erase_if(reply_warnings, [&](const Warning& warning) {
    return !warned_lines.insert(warning.line_number).second;
  });
  return ConcatWarnings(
      ConcatWarnings(text_warnings, updated.playback_result.warnings),
      ConcatWarnings(reply_warnings,
                     WarnOfInterruptedRequests(updated.script, updated.playback_result, changes)));
}

bool NeedsAcceptWeaker(const std::vector<Warning>& warnings) {
  return std::ranges::any_of(warnings, [](const Warning& warning) {
    return CanBeAccepted(warning.kind) && IsFailingWarning(warning.kind, /*fail_on_warning=*/false);
  });
}

}  // namespace tidemark::transcript
