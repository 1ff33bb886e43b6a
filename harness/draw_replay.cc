#include "harness/draw_replay.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "common/text/text_file.h"
#include "harness/report/mismatch.h"
#include "harness/report/read_replay.h"
#include "harness/report_command.h"
#include "harness/transcript/match/difference_text.h"

namespace tidemark {
namespace {

using transcript::ReplayVerdict;
using transcript::TestCaseResult;

// Returns the first line of a mismatch report, followed by its "differs" lines. Leaves out
// the time, because the page shows another replay.
std::string SummarizeMismatch(std::string_view report) {
  constexpr std::string_view kDiffersLabel = "  differs   ";
  std::string summary(report.substr(0, report.find('\n')));
  summary.resize(std::min(summary.size(), summary.rfind(" (at ")));
  std::string_view separator = ": ";
  for (size_t offset = report.find(kDiffersLabel); offset != report.npos;
       offset = report.find(kDiffersLabel, offset)) {
    offset += kDiffersLabel.size();
    ConcatTo(&summary, separator, report.substr(offset, report.find('\n', offset) - offset));
    separator = "; ";
  }
  return summary;
}

absl::Status ReplayAndDraw(const TestCaseResult& result, const transcript::PlayOptions& options,
                           const std::string& path) {
  const absl::StatusOr<std::string> text = ReadTextFile(result.path);
  if (!text.ok()) return text.status();
  report::Problem mismatch = {"mismatch",
                              SummarizeMismatch(transcript::WithoutColours(result.report_text)),
                              report::kNone,
                              {},
                              report::ParseDiffLines(result.report_text)};
  absl::StatusOr<report::Run> run = report::ReadReplay(*text, options, &mismatch);
  if (!run.ok()) return run.status();
  run->source = result.path;
  if (result.verdict != ReplayVerdict::kPassed) {
    if (mismatch.time_us == report::kNone) {
      mismatch.time_us = run->end_us();
      run->notice = "The picture shows a second replay, in which no line differed.";
    } else if (options.uses_real_clock) {
      run->notice = "The picture shows a second replay, which may have had other replies.";
    }
    // Put the mismatch first, because the page opens at the first problem.
    run->problems.insert(run->problems.begin(), std::move(mismatch));
  } else if (mismatch.time_us != report::kNone) {
    run->title = Concat("Passed, but the second replay in this picture failed: ", result.path);
  } else {
    const bool is_unsuitable =
        run->title.empty() || run->title.starts_with(report::kFailureNotePrefix);
    run->title = Concat("Passed: ", is_unsuitable ? result.path : run->title);
  }
  return WritePage(*run, path);
}

}  // namespace

absl::Status DrawReplay(const std::vector<TestCaseResult>& results, transcript::PlayOptions options,
                        const std::string& path) {
  const bool is_only_result = results.size() == 1;
  const auto result_to_draw = std::ranges::find_if(results, [=](const TestCaseResult& result) {
    if (result.verdict == ReplayVerdict::kUnreadable) return false;
    return is_only_result || result.verdict != ReplayVerdict::kPassed;
  });
  options.records_trace = false;
  return result_to_draw == results.end() ? absl::OkStatus()
                                         : ReplayAndDraw(*result_to_draw, options, path);
}

}  // namespace tidemark
