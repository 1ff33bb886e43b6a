#include "harness/replay_summary.h"

#include <algorithm>
#include <cmath>
#include <cstdio>

#include "common/base/concat.h"
#include "common/process/progress.h"
#include "common/text/one_line.h"
#include "harness/transcript/recap.h"
#include "harness/transcript/terminal.h"

namespace tidemark {

using transcript::ReplayVerdict;
using transcript::TestCaseResult;

void ReplaySummary::AddRun(const std::string& path, const transcript::ReplayResult& replay_result,
                           double elapsed_ms) {
  if (completed_run_count_ == 0) {
    results_.push_back({path, replay_result.verdict, replay_result.report_text, 0});
    failed_run_count_ = 0;
  }
  TestCaseResult& result = results_.back();
  result.elapsed_ms += elapsed_ms;
  const bool is_first_failure =
      replay_result.verdict != ReplayVerdict::kPassed && ++failed_run_count_ == 1;
  if (is_first_failure ||
      (failed_run_count_ == 0 && replay_result.warning_count > result.warning_count)) {
    result.verdict = replay_result.verdict;
    result.report_text = replay_result.report_text;
    result.warning_count = replay_result.warning_count;
  }
  completed_run_count_ = (completed_run_count_ + 1) % runs_per_transcript_;
  if (completed_run_count_ == 0) PrintLastResult();
}

void ReplaySummary::AddSkippedFile(const transcript::SkippedFile& file) {
  const std::string text =
      Concat(OneLine(file.path), ": warning: not replayed: ", file.reason, "\n");
  skipped_files_.push_back({.path = file.path,
                            .verdict = ReplayVerdict::kMismatch,
                            .report_text = text,
                            .warning_count = 1});
  Progress::Hide();
  std::fputs(text.c_str(), stdout);
  std::fflush(stdout);
}

std::vector<TestCaseResult> ReplaySummary::AllResults() const {
  std::vector<TestCaseResult> all_results = results_;
  all_results.append_range(skipped_files_);
  return all_results;
}

void ReplaySummary::PrintLastResult() {
  const TestCaseResult& result = results_.back();
  const bool has_passed = result.verdict == ReplayVerdict::kPassed;
  std::string runs_text;
  if (runs_per_transcript_ > 1) {
    runs_text = has_passed ? Concat(runs_per_transcript_, " runs, ")
                           : Concat(failed_run_count_, " of ", runs_per_transcript_, " runs, ");
  }
  Progress::Hide();
  const std::string text =
      Concat(has_passed ? "ok      " : "FAILED  ", OneLine(result.path), "  ", runs_text,
             std::llround(result.elapsed_ms), " ms\n", result.report_text, has_passed ? "" : "\n");
  if (!has_passed && first_failed_path_.empty()) first_failed_path_ = result.path;
  if (!first_failed_path_.empty()) output_since_failure_ += text;
  std::fputs(text.c_str(), stdout);
  std::fflush(stdout);
}

ReplayVerdict ReplaySummary::PrintTotals() const {
  ReplayVerdict worst_verdict = ReplayVerdict::kPassed;
  size_t passed_count = 0, failed_count = 0, warning_count = 0;
  for (const TestCaseResult& result : AllResults()) {
    worst_verdict = std::max(worst_verdict, result.verdict);
    ++(result.verdict == ReplayVerdict::kPassed ? passed_count : failed_count);
    warning_count += result.warning_count;
  }
  const transcript::ScreenSize screen = transcript::TerminalSize();
  std::string text =
      screen.rows > 0 ? RepeatFirstFailure(first_failed_path_, output_since_failure_, screen) : "";
  ConcatTo(&text, passed_count, " passed, ", failed_count, " failed");
  if (warning_count > 0) {
    ConcatTo(&text, ", ", warning_count, warning_count == 1 ? " warning" : " warnings");
  }
  Progress::Hide();
  std::puts(text.c_str());
  return worst_verdict;
}

}  // namespace tidemark
