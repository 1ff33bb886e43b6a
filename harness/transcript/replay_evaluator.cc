#include "harness/transcript/replay_evaluator.h"

#include <algorithm>
#include <utility>

#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/one_line.h"
#include "harness/transcript/files.h"
#include "harness/transcript/hints.h"
#include "harness/transcript/report.h"
#include "harness/transcript/warning_list.h"
#include "harness/workload/explanation.h"

namespace tidemark::transcript {
namespace {

std::string ExplainViolation(const PlaybackResult& playback_result) {
  if (!playback_result.check_result || !HasViolation(playback_result)) return "";
  const workload::Explanation explanation = Explain(*playback_result.check_result);
  return Concat("  ", OneLine(explanation.headline), "\n", ManyLines(explanation.details));
}

}  // namespace

ReplayResult ReplayEvaluator::Evaluate(const Script& script,
                                       const PlaybackResult& playback_result) const {
  if (!playback_result.run_status.ok()) {
    return {ReplayVerdict::kCannotRun,
            Concat(FormatError(playback_result.run_status), FormatStderrTails(script))};
  }
  if (!playback_result.mismatch) {
    return playback_result.check_result ? PassedResult(playback_result)
                                        : FailIfNothingExpected(script);
  }
  const Mismatch& mismatch = *playback_result.mismatch;
  const std::string stderr_tail = ReadLastBytes(StderrPath(options_.play_options, mismatch.node));
  return {ReplayVerdict::kMismatch,
          Concat(FormatMismatchReport(script, mismatch, stderr_tail, {path_, options_.uses_colour}),
                 ExplainViolation(playback_result))};
}

std::string ReplayEvaluator::FormatHint(const Script& script, const PlaybackResult& playback_result,
                                        const std::string& fallback) const {
  return AsParagraph(BestHint(script, playback_result, options_.play_options, fallback));
}

bool ReplayEvaluator::IsFailure(const Warning& warning) const {
  return IsFailingWarning(warning.kind, options_.fail_on_warning) &&
         !(options_.accept_weaker && CanBeAccepted(warning.kind));
}

void ReplayEvaluator::AddWarnings(std::vector<Warning> warnings, ReplayResult* result) const {
  if (warnings.empty()) return;
  result->warning_count = warnings.size();
  const auto is_failure = [this](const Warning& warning) { return IsFailure(warning); };
  const bool should_fail =
      result->verdict == ReplayVerdict::kPassed && std::ranges::any_of(warnings, is_failure);
  const bool is_advice = MaxSeverity(warnings) == Severity::kAdvice;
  const std::string warnings_text = FormatWarnings(path_, std::move(warnings));
  if (should_fail) {
    result->verdict = ReplayVerdict::kMismatch;
    result->report_text =
        Concat(warnings_text, is_advice ? "With --fail-on-warning, a warning is a failure.\n" : "",
               result->report_text);
  } else {
    result->report_text += warnings_text;
  }
}

ReplayResult ReplayEvaluator::PassedResult(const PlaybackResult& playback_result) const {
  ReplayResult result;
  for (const Warning& skipped_step : playback_result.skipped_steps) {
    ConcatTo(&result.report_text,
             OneLine(Concat(path_, ":", skipped_step.line_number, ": ", skipped_step.text)),
             ", so this step was not carried out\n");
  }
  // Tell users who forgot --node that this run tested Tidemark's node instead of their own.
  if (options_.play_options.is_default_node) {
    result.report_text +=
        "This tested Tidemark's own node. To test yours, add: --clock real --node PROGRAM\n";
  }
  return result;
}

ReplayResult ReplayEvaluator::FailIfNothingExpected(const Script& script) const {
  if (script.has_expectations) return {};
  return {
      ReplayVerdict::kMismatch,
      Concat(OneLine(path_), ": the transcript expects no message, so it tests nothing. Write the ",
             "messages to the nodes; `", options_.update_command(path_),
             "` adds their answers.\n")};
}

ReplayResult ReplayEvaluator::UnreadableResult(const absl::Status& status) const {
  return {ReplayVerdict::kUnreadable, FormatError(status)};
}

std::string ReplayEvaluator::FormatError(const absl::Status& status) const {
  return OneLine(Concat(path_, ":", MessageOf(status))) + "\n";
}

std::string ReplayEvaluator::FormatStderrTails(const Script& script) const {
  std::string text;
  for (const std::string& node : script.started_nodes) {
    std::string tail = ReadLastLines(StderrPath(options_.play_options, node), kMaxStderrLines);
    if (!tail.empty()) {
      ConcatTo(&text, "The end of ", OneLine(node), "'s stderr:\n", ManyLines(tail), "\n");
    }
  }
  return text;
}

}  // namespace tidemark::transcript
