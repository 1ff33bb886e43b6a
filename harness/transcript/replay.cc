#include "harness/transcript/replay.h"

#include <utility>

#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/one_line.h"
#include "common/text/whole_file.h"
#include "harness/transcript/advice.h"
#include "harness/transcript/more_mismatches.h"
#include "harness/transcript/replay_evaluator.h"
#include "harness/transcript/report.h"
#include "harness/transcript/script/script.h"
#include "harness/transcript/update/pending_update.h"
#include "harness/transcript/update/update.h"
#include "harness/transcript/warning_list.h"

namespace tidemark::transcript {
namespace {

// Returns true if the lines after the mismatch can still be compared.
bool CanCompareRest(const Mismatch& mismatch) {
  return mismatch.kind != Mismatch::Kind::kStepFailed &&
         mismatch.kind != Mismatch::Kind::kForbidden && mismatch.kind != Mismatch::Kind::kViolation;
}

ReplayResult ReplayText(const std::string& path, const ReplayOptions& options,
                        const std::string& text) {
  const ReplayEvaluator evaluator(path, options);
  absl::StatusOr<Script> script = ParseScript(text);
  if (!script.ok()) return evaluator.UnreadableResult(script.status());
  if (const absl::Status status = CheckNotMergedRun(*script); !status.ok()) {
    return evaluator.UnreadableResult(status);
  }
  const PlaybackResult playback_result = PlayWithRetry(*script, options.play_options);
  ReplayResult result = evaluator.Evaluate(*script, playback_result);
  std::vector<Warning> warnings = ConcatWarnings(script->warnings, playback_result.warnings);
  if (playback_result.run_status.ok() && options.saves_pending_update) DeletePendingUpdate(path);
  std::string advice;
  const bool is_only_checked = script->checked_workload && !script->has_expectations;
  if (!playback_result.run_status.ok() || is_only_checked ||
      (playback_result.mismatch && !CanCompareRest(*playback_result.mismatch))) {
    result.report_text += DescribeUncomparedLines(*script, playback_result.stop_line);
  } else if (playback_result.mismatch) {
    MismatchFollowUp follow_up = ReplayPastMismatch(path, options, *script, playback_result);
    result.report_text += follow_up.extra_report;
    if (follow_up.warnings) warnings = *std::move(follow_up.warnings);
    advice = std::move(follow_up.advice);
  }
  evaluator.AddWarnings(std::move(warnings), &result);
  result.report_text += evaluator.FormatHint(*script, playback_result, advice);
  result.report_text.insert(0, FormatTrace(playback_result.trace));
  return result;
}

}  // namespace

ReplayResult ReplayFile(const std::string& path, const ReplayOptions& options) {
  const absl::StatusOr<std::string> text = ReadWholeFile(path);
  if (!text.ok()) {
    return {ReplayVerdict::kUnreadable, Concat(OneLine(MessageOf(text.status())), "\n")};
  }
  return options.is_update ? UpdateTranscriptFile(path, options, *text)
                           : ReplayText(path, options, *text);
}

}  // namespace tidemark::transcript
