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

std::string DescribeExitLine(const std::optional<std::string>& line) {
  return line ? DescribeExit(ParseLinesAsJson({*line})[0]) : "";
}

// Describes the crash at which a replay has stopped, or returns "".
std::string DescribeCrashAtMismatch(const Script& script, const std::optional<Mismatch>& mismatch) {
  return mismatch && !ExpectsExit(script) ? DescribeCrash(ParseLinesAsJson({mismatch->actual})[0])
                                          : "";
}

// Describes a node's unexpected exit, or returns "". An exit with status 0 counts only if the
// updated transcript still fails.
std::string DescribeUnexpectedExit(const UpdatedTranscript& updated,
                                   const std::vector<LineChange>& changes) {
  for (const LineChange& change :
       updated.playback_result.mismatch ? changes : FindNewCrashes(changes)) {
    if (std::string exit_text = DescribeExitLine(change.new_text); !exit_text.empty()) {
      return exit_text;
    }
  }
  return DescribeCrashAtMismatch(updated.script, updated.playback_result.mismatch);
}

std::string FormatExitAdvice(const std::string& exit_text) {
  return Concat(OneLine(exit_text), ". Fix the node, or change what the transcript sends to it.\n");
}

bool AnswersMoreRequests(const UpdatedTranscript& updated, const Mismatch& first_mismatch) {
  const std::optional<Mismatch>& remaining_mismatch = updated.playback_result.mismatch;
  return updated.is_complete &&
         (!remaining_mismatch || remaining_mismatch->unanswered_requests.size() <
                                     first_mismatch.unanswered_requests.size());
}

// Reports the line at which the replay had to stop, with its line number in `text`. Omits that
// line's mismatch if it equals `first_mismatch`.
std::string ReportStopLine(const std::string& path, const ReplayOptions& options,
                           const std::string& text, const Mismatch& first_mismatch,
                           UpdatedTranscript* updated) {
  RenumberToMatch(text, updated);
  const Script& script = updated->script;
  const PlaybackResult& playback_result = updated->playback_result;
  const bool was_reported = playback_result.mismatch &&
                            playback_result.mismatch->kind == first_mismatch.kind &&
                            playback_result.mismatch->actual == first_mismatch.actual;
  return AsParagraph(Concat(
      was_reported ? ""
                   : ReplayEvaluator(path, options).Evaluate(script, playback_result).report_text,
      DescribeUncomparedLines(script, playback_result.stop_line)));
}

// Reports all mismatches but the first.
std::string ReportLaterMismatches(const std::string& path, const ReplayOptions& options,
                                  const Script& script, const Mismatch& first_mismatch,
                                  const std::vector<LineChange>& changes,
                                  UpdatedTranscript* updated) {
  std::string report;
  // Skip this after an unanswered request: that mismatch is found only at the end, when all
  // expected lines have already matched.
  if (first_mismatch.kind != Mismatch::Kind::kUnanswered) {
    report += DescribeChanges(path, script, *updated,
                              WithoutReportedChanges(first_mismatch, changes), options.uses_colour);
  }
  if (!updated->is_complete) {
    report += ReportStopLine(path, options, script.source, first_mismatch, updated);
  }
  return report;
}

// Returns advice on what to fix if the user should not accept `changes`. Returns "" if the changes
// may be right.
std::string AdviceIfUnacceptable(const Script& script, const Mismatch& first_mismatch,
                                 const UpdatedTranscript& updated,
                                 const std::vector<LineChange>& changes, bool uses_real_clock) {
  const std::string_view run_suffix = uses_real_clock ? " in another run" : "";
  if (HasViolation(updated.playback_result)) {
    return Concat("The checker has found a wrong reply", run_suffix, ". Fix the node.\n");
  }
  if (const std::string exit_text = DescribeUnexpectedExit(updated, changes); !exit_text.empty()) {
    return FormatExitAdvice(
        Concat(exit_text, exit_text == DescribeExitLine(first_mismatch.actual) ? "" : run_suffix));
  }
  if (const std::string crash = DescribeCrashAtMismatch(script, first_mismatch); !crash.empty()) {
    return FormatExitAdvice(crash);
  }
  if (updated.unchangeable_line != 0) return AdviceOnUnchangeableLine(script.source, updated);
  if (!script.checked_workload) return "";
  const bool was_reported = WasNotServed(script, first_mismatch);
  const auto removes_line = [](const LineChange& change) { return change.old_text.has_value(); };
  if (!was_reported && !(AddsError(changes) && std::ranges::any_of(changes, removes_line))) {
    return "";
  }
  return Concat("A request was not served", was_reported ? "" : run_suffix,
                ". Fix the node, or delete the expected line if your design allows that.\n");
}

std::string AdviceOnAccepting(const std::string& path, const ReplayOptions& options,
                              const Script& script, const Mismatch& first_mismatch,
                              const UpdatedTranscript& updated,
                              const std::vector<LineChange>& changes,
                              const std::vector<Warning>& warnings) {
  if (MaxSeverity(warnings) == Severity::kNodeBug) return std::string(kFixTheNodeAdvice);
  const bool needs_more_time = first_mismatch.kind == Mismatch::Kind::kUnanswered;
  // True if waiting longer only made the request fail with an error, because the node's peers are
  // not running.
  const bool fails_without_peers = AddsError(changes) && !SimulatedPeers(script).empty();
  if (needs_more_time && (fails_without_peers || !AnswersMoreRequests(updated, first_mismatch))) {
    return "";
  }
  if (!updated.is_complete || updated.playback_result.mismatch) {  // an update would write nothing
    if (!options.saves_pending_update) return "";
    return Concat("To accept or refuse the changes: ", options.review_command, " ", ShellPath(path),
                  "\n");
  }
  return Concat(needs_more_time ? "To let time pass and add the answers: "
                                : "If what came is right, accept it with: ",
                options.update_command(path), NeedsAcceptWeaker(warnings) ? " --accept-weaker" : "",
                "\n");
}

}  // namespace

MismatchFollowUp ReplayPastMismatch(const std::string& path, const ReplayOptions& options,
                                    const Script& script, const PlaybackResult& playback_result) {
  const Mismatch& first_mismatch = *playback_result.mismatch;
  const bool uses_real_clock = options.play_options.uses_real_clock;
  MismatchFollowUp follow_up;
  // A crash leaves no pending changes, so further runs would only wait for its missing replies.
  if (const std::string crash = DescribeCrashAtMismatch(script, first_mismatch);
      uses_real_clock && !crash.empty()) {
    return {AsParagraph(DescribeUncomparedLines(script, playback_result.stop_line)),
            FormatExitAdvice(crash), std::nullopt};
  }
  PlayOptions play_options = options.play_options;
  play_options.stops_at_crash = true;
  absl::StatusOr<UpdatedTranscript> updated =
      UpdateUntilStable(script.source, play_options, uses_real_clock ? 0 : 1);
  if (!updated.ok()) {
    follow_up.advice = Concat(OneLine(MessageOf(updated.status())), "\n");
    return follow_up;
  }
  const std::vector<LineChange> changes = FindChanges(script.source, updated->text);
  const bool has_early_write =
      uses_real_clock &&
      !WarnOfWritesBeforeElection(updated->script, updated->playback_result, changes).empty();
  // True if the first mismatch is probably a write that failed because no leader was elected yet. A
  // separate warning explains the fix.
  const bool failed_early = has_early_write && IsErrorReply(first_mismatch.actual);
  follow_up.advice =
      AdviceIfUnacceptable(script, first_mismatch, *updated, changes, uses_real_clock);
  const bool is_change_offered = !failed_early && follow_up.advice.empty() && !changes.empty();
  const std::vector<Warning> warnings = RenumberWarnings(
      CollectUpdateWarnings(script, changes, *updated, uses_real_clock, is_change_offered),
      updated->script.source, script.source);
  // Use the second replay's warnings, unless only that replay sent a write before a leader was
  // elected.
  if (!has_early_write || failed_early) follow_up.warnings = warnings;
  if (is_change_offered) {
    follow_up.advice =
        AdviceOnAccepting(path, options, script, first_mismatch, *updated, changes, warnings);
  }
  if (is_change_offered && !has_early_write && options.saves_pending_update) {
    const absl::Status save_status =
        SavePendingUpdate(path, script.source, updated->text, warnings).status();
    if (!save_status.ok()) {
      follow_up.extra_report = Concat("\n", OneLine(MessageOf(save_status)), "\n");
    }
  }
  // With the real clock, omit the replies of the additional replays, because they may differ from
  // those of the first replay.
  follow_up.extra_report.insert(
      0, uses_real_clock
             ? AsParagraph(DescribeUncomparedLines(script, playback_result.stop_line))
             : ReportLaterMismatches(path, options, script, first_mismatch, changes, &*updated));
  return follow_up;
}

std::string AdviceOnUnchangeableLine(const std::string& old_text,
                                     const UpdatedTranscript& updated) {
  if (updated.unchangeable_line == 0) return "";
  const LineNumberMap to_old_line(updated.text, old_text);
  const std::map<size_t, size_t> request_by_reply = PairReplies(updated.script).request_by_reply;
  const auto request = request_by_reply.find(updated.unchangeable_line - 1);
  const std::string line_role = request == request_by_reply.end()
                                    ? "answers no request"
                                    : Concat("answers the request in line ",
                                             to_old_line(static_cast<int>(request->second) + 1));
  return Concat(
      "Other lines depend on line ", to_old_line(updated.unchangeable_line), ", which ", line_role,
      ", so an update cannot replace it.\nCheck its in_reply_to, your edit and the node.\n");
}

std::string AdviceOnExit(const UpdatedTranscript& updated, const std::vector<LineChange>& changes) {
  const std::string exit_text = DescribeUnexpectedExit(updated, changes);
  if (exit_text.empty()) return "";
  const std::optional<Mismatch>& mismatch = updated.playback_result.mismatch;
  const std::map<size_t, size_t> request_by_reply = PairReplies(updated.script).request_by_reply;
  const auto request =
      mismatch ? request_by_reply.find(mismatch->line_index) : request_by_reply.end();
  if (request == request_by_reply.end()) return FormatExitAdvice(exit_text);
  return Concat("The request in line ", updated.script.lines[request->second].number,
                " got no reply.\n", FormatExitAdvice(exit_text));
}

}  // namespace tidemark::transcript
