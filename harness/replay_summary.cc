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

using transcript::Result;
using transcript::Verdict;

void ReplaySummary::Add(const std::string& path, const transcript::Replayed& replayed, double ms) {
  if (run_ == 0) {
    results_.push_back({path, replayed.verdict, replayed.text, 0});
    failed_runs_ = 0;
  }
  Result& result = results_.back();
  result.ms += ms;
  const bool is_first_failure = replayed.verdict != Verdict::kPassed && ++failed_runs_ == 1;
  if (is_first_failure || (failed_runs_ == 0 && replayed.warnings > result.warnings)) {
    result.verdict = replayed.verdict;
    result.text = replayed.text;
    result.warnings = replayed.warnings;
  }
  run_ = (run_ + 1) % runs_;
  if (run_ == 0) Print();
}

void ReplaySummary::AddLeftOut(const transcript::LeftOut& file) {
  const std::string text = Concat(OneLine(file.path), ": warning: not replayed: ", file.why, "\n");
  left_out_.push_back(
      {.path = file.path, .verdict = Verdict::kMismatch, .text = text, .warnings = 1});
  Progress::Hide();
  std::fputs(text.c_str(), stdout);
  std::fflush(stdout);
}

std::vector<Result> ReplaySummary::AllResults() const {
  std::vector<Result> all = results_;
  all.insert(all.end(), left_out_.begin(), left_out_.end());
  return all;
}

void ReplaySummary::Print() {
  const Result& result = results_.back();
  const bool passed = result.verdict == Verdict::kPassed;
  std::string runs;
  if (runs_ > 1)
    runs = passed ? Concat(runs_, " runs, ") : Concat(failed_runs_, " of ", runs_, " runs, ");
  Progress::Hide();
  const std::string text =
      Concat(passed ? "ok      " : "FAILED  ", OneLine(result.path), "  ", runs,
             std::llround(result.ms), " ms\n", result.text, passed ? "" : "\n");
  if (!passed && first_failure_.empty()) first_failure_ = result.path;
  if (!first_failure_.empty()) since_failure_ += text;
  std::fputs(text.c_str(), stdout);
  std::fflush(stdout);
}

Verdict ReplaySummary::Finish() const {
  Verdict worst = Verdict::kPassed;
  size_t passed = 0, failed = 0, warnings = 0;
  for (const Result& result : AllResults()) {
    worst = std::max(worst, result.verdict);
    ++(result.verdict == Verdict::kPassed ? passed : failed);
    warnings += result.warnings;
  }
  const transcript::Screen screen = transcript::TerminalScreen();
  std::string text = screen.rows > 0 ? Recap(first_failure_, since_failure_, screen) : "";
  ConcatTo(&text, passed, " passed, ", failed, " failed");
  if (warnings > 0) ConcatTo(&text, ", ", warnings, warnings == 1 ? " warning" : " warnings");
  Progress::Hide();
  std::puts(text.c_str());
  return worst;
}

}  // namespace tidemark
