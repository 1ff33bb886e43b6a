#include "harness/transcript/advice.h"

#include <algorithm>
#include <map>
#include <string_view>

#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/one_line.h"
#include "common/text/shell_word.h"
#include "harness/transcript/hints.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/match/pairing.h"
#include "harness/transcript/more_mismatches.h"
#include "harness/transcript/replay_evaluator.h"
#include "harness/transcript/report.h"
#include "harness/transcript/update/pending_update.h"
#include "harness/transcript/update/suspicious_replies.h"
#include "harness/transcript/update/update_warnings.h"
#include "harness/transcript/warning_list.h"

namespace tidemark::transcript {
namespace {

std::string ExitIn(const std::optional<std::string>& line) {
  return line ? HowItEnded(ParseLines({*line})[0]) : "";
}

// Describes the crash at which a replay has stopped, or returns "".
std::string CrashIn(const Script& script, const std::optional<Mismatch>& mismatch) {
  return mismatch && !ExpectsExit(script) ? HowItCrashed(ParseLines({mismatch->actual})[0]) : "";
}

// Describes a node's unexpected exit, or returns "". An exit with status 0 counts only if the
// updated transcript still fails.
std::string UnexpectedExit(const UpdatedTranscript& settled, const std::vector<Change>& changes) {
  for (const Change& change : settled.played.mismatch ? changes : NewCrashes(changes)) {
    if (std::string exit = ExitIn(change.after); !exit.empty()) return exit;
  }
  return CrashIn(settled.script, settled.played.mismatch);
}

std::string ExitAdvice(const std::string& exit) {
  return Concat(OneLine(exit), ". Fix the node, or change what the transcript sends to it.\n");
}

bool AnswersMore(const UpdatedTranscript& settled, const Mismatch& first) {
  const std::optional<Mismatch>& left = settled.played.mismatch;
  return settled.finished && (!left || left->unanswered.size() < first.unanswered.size());
}

// Reports the line at which the replay had to stop, with its line number in `text`. Omits that
// line's mismatch if it equals `first`.
std::string WhereItEnded(const std::string& path, const ReplayOptions& options,
                         const std::string& text, const Mismatch& first,
                         UpdatedTranscript* settled) {
  NumberAsIn(text, settled);
  const Script& script = settled->script;
  const PlaybackResult& played = settled->played;
  const bool reported = played.mismatch && played.mismatch->kind == first.kind &&
                        played.mismatch->actual == first.actual;
  return Paragraph(Concat(reported ? "" : Judge(path, options).Run(script, played).text,
                          NotCompared(script, played.stopped_at)));
}

// Reports all mismatches but the first.
std::string Rest(const std::string& path, const ReplayOptions& options, const Script& script,
                 const Mismatch& first, const std::vector<Change>& changes,
                 UpdatedTranscript* settled) {
  std::string rest;
  // Skip this after an unanswered request: that mismatch is found only at the end, when all
  // expected lines have already matched.
  if (first.kind != Mismatch::Kind::kUnanswered)
    rest += DescribeChanges(path, script, *settled, OtherThan(first, changes), options.colour);
  if (!settled->finished) rest += WhereItEnded(path, options, script.bytes, first, settled);
  return rest;
}

// Returns advice on what to fix if the user should not accept `changes`. Returns "" if the changes
// may be right.
std::string WhyNotAcceptable(const Script& script, const Mismatch& first,
                             const UpdatedTranscript& settled, const std::vector<Change>& changes,
                             bool real_clock) {
  const std::string_view elsewhere = real_clock ? " in another run" : "";
  if (Violates(settled.played))
    return Concat("The checker has found a wrong reply", elsewhere, ". Fix the node.\n");
  if (const std::string exit = UnexpectedExit(settled, changes); !exit.empty())
    return ExitAdvice(Concat(exit, exit == ExitIn(first.actual) ? "" : elsewhere));
  if (const std::string crash = CrashIn(script, first); !crash.empty()) return ExitAdvice(crash);
  if (settled.needed_line != 0) return AdviceOnNeededLine(script.bytes, settled);
  if (!script.check) return "";
  const bool is_shown = WasNotServed(script, first);
  const auto removes = [](const Change& change) { return change.before.has_value(); };
  if (!is_shown && !(AddsError(changes) && std::ranges::any_of(changes, removes))) return "";
  return Concat("A request was not served", is_shown ? "" : elsewhere,
                ". Fix the node, or delete the expected line if your design allows that.\n");
}

std::string HowToAccept(const std::string& path, const ReplayOptions& options, const Script& script,
                        const Mismatch& first, const UpdatedTranscript& settled,
                        const std::vector<Change>& changes, const std::vector<Warning>& warnings) {
  if (GravestOf(warnings) == Severity::kWrong) return std::string(kFixTheNode);
  const bool lacks_time = first.kind == Mismatch::Kind::kUnanswered;
  // True if waiting longer only made the request fail with an error, because the node's peers are
  // not running.
  const bool gives_up = AddsError(changes) && !PlayedPeers(script).empty();
  if (lacks_time && (gives_up || !AnswersMore(settled, first))) return "";
  if (!settled.finished || settled.played.mismatch) {  // an update would write nothing
    if (!options.keep_pending) return "";
    return Concat("To accept or refuse the changes: ", options.review_command, " ", ShellPath(path),
                  "\n");
  }
  return Concat(lacks_time ? "To let time pass and add the answers: "
                           : "If what came is right, accept it with: ",
                options.update_command(path), NeedsAcceptWeaker(warnings) ? " --accept-weaker" : "",
                "\n");
}

}  // namespace

Outlook PlayOn(const std::string& path, const ReplayOptions& options, const Script& script,
               const PlaybackResult& played) {
  const Mismatch& first = *played.mismatch;
  const bool real_clock = options.play.real_clock;
  Outlook outlook;
  // A crash leaves no pending changes, so further runs would only wait for its missing replies.
  if (const std::string crash = CrashIn(script, first); real_clock && !crash.empty())
    return {Paragraph(NotCompared(script, played.stopped_at)), ExitAdvice(crash), std::nullopt};
  PlayOptions play = options.play;
  play.stops_at_crash = true;
  absl::StatusOr<UpdatedTranscript> settled = Settle(script.bytes, play, real_clock ? 0 : 1);
  if (!settled.ok()) {
    outlook.advice = Concat(OneLine(MessageOf(settled.status())), "\n");
    return outlook;
  }
  const std::vector<Change> changes = FindChanges(script.bytes, settled->text);
  const bool is_early =
      real_clock && !WritesBeforeElection(settled->script, settled->played, changes).empty();
  // True if the first mismatch is probably a write that failed because no leader was elected yet. A
  // separate warning explains the fix.
  const bool failed_early = is_early && IsError(first.actual);
  outlook.advice = WhyNotAcceptable(script, first, *settled, changes, real_clock);
  const bool is_offered = !failed_early && outlook.advice.empty() && !changes.empty();
  const std::vector<Warning> warnings =
      Renumbered(WarningsOfUpdate(script, changes, *settled, real_clock, is_offered),
                 settled->script.bytes, script.bytes);
  // Use the second replay's warnings, unless only that replay sent a write before a leader was
  // elected.
  if (!is_early || failed_early) outlook.warnings = warnings;
  if (is_offered)
    outlook.advice = HowToAccept(path, options, script, first, *settled, changes, warnings);
  if (is_offered && !is_early && options.keep_pending) {
    const absl::Status kept = KeepPending(path, script.bytes, settled->text, warnings).status();
    if (!kept.ok()) outlook.report = Concat("\n", OneLine(MessageOf(kept)), "\n");
  }
  // With the real clock, omit the replies of the additional replays, because they may differ from
  // those of the first replay.
  outlook.report.insert(0, real_clock ? Paragraph(NotCompared(script, played.stopped_at))
                                      : Rest(path, options, script, first, changes, &*settled));
  return outlook;
}

std::string AdviceOnNeededLine(const std::string& before, const UpdatedTranscript& settled) {
  if (settled.needed_line == 0) return "";
  const LineMap number_of(settled.text, before);
  const std::map<size_t, size_t> requests = PairReplies(settled.script).requests;
  const auto request = requests.find(settled.needed_line - 1);
  const std::string what = request == requests.end()
                               ? "answers no request"
                               : Concat("answers the request in line ",
                                        number_of(static_cast<int>(request->second) + 1));
  return Concat(
      "Other lines depend on line ", number_of(settled.needed_line), ", which ", what,
      ", so an update cannot replace it.\nCheck its in_reply_to, your edit and the node.\n");
}

std::string AdviceOnExit(const UpdatedTranscript& settled, const std::vector<Change>& changes) {
  const std::string exit = UnexpectedExit(settled, changes);
  if (exit.empty()) return "";
  const std::optional<Mismatch>& mismatch = settled.played.mismatch;
  const std::map<size_t, size_t> requests = PairReplies(settled.script).requests;
  const auto request = mismatch ? requests.find(mismatch->line) : requests.end();
  if (request == requests.end()) return ExitAdvice(exit);
  return Concat("The request in line ", settled.script.lines[request->second].number,
                " got no reply.\n", ExitAdvice(exit));
}

}  // namespace tidemark::transcript
