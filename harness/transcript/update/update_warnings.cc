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
std::vector<Warning> WarningsOfText(const Script& before, const Script& after) {
  std::set<std::string> known;
  for (const Warning& warning : before.warnings) known.insert(warning.text);
  std::vector<Warning> warnings = after.warnings;
  for (Warning& warning : warnings) {
    if (!known.contains(warning.text)) warning.text.insert(0, "with the change, ");
  }
  return warnings;
}

std::vector<Warning> CrashWarnings(const std::vector<Change>& changes) {
  std::vector<Warning> warnings;
  for (const Change& crash : NewCrashes(changes)) {
    warnings.push_back(
        {WarningKind::kCrash, static_cast<int>(crash.new_line),
         Concat("the change records a crash: ", HowItEnded(ParseLines({*crash.after})[0]),
                ". A repaired node would then fail")});
  }
  return warnings;
}

}  // namespace

std::vector<Warning> WarningsOfUpdate(const Script& before, const std::vector<Change>& changes,
                                      const UpdatedTranscript& settled, bool real_clock,
                                      bool is_offered) {
  const std::vector<Warning> early =
      real_clock ? WritesBeforeElection(settled.script, settled.played, changes)
                 : std::vector<Warning>();
  std::vector<Warning> doubts = Appended(settled.warnings, early);
  std::vector<Warning> of_text = Renumbered(before.warnings, before.bytes, settled.script.bytes);
  if (is_offered) {
    doubts = Appended(doubts, WeakenedReplies(before, settled));
    of_text = Appended(WarningsOfText(before, settled.script),
                       Renumbered(CrashWarnings(changes), settled.text, settled.script.bytes));
  }
  // Keep one warning for each request: the gravest, and then the first, which is the most specific.
  SortBySeverity(&doubts);
  std::set<int> requests;
  std::erase_if(doubts, [&](const Warning& doubt) { return !requests.insert(doubt.line).second; });
  return Appended(Appended(of_text, settled.played.warnings),
                  Appended(doubts, OvertakenRequests(settled.script, settled.played, changes)));
}

bool NeedsAcceptWeaker(const std::vector<Warning>& warnings) {
  return std::ranges::any_of(warnings, [](const Warning& warning) {
    return CanBeAccepted(warning.kind) && Fails(warning.kind, /*fail_on_warning=*/false);
  });
}

}  // namespace tidemark::transcript
