#include "harness/replay_summary.h"

#include <algorithm>
#include <cstdio>

#include "common/base/concat.h"
#include "common/process/progress.h"
#include "common/text/one_line.h"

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
  if (replayed.verdict != Verdict::kPassed && ++failed_runs_ == 1) {
    result.verdict = replayed.verdict;
    result.text = replayed.text;
  }
  run_ = (run_ + 1) % runs_;
  if (run_ == 0) Print();
}

void ReplaySummary::Print() const {
  const Result& result = results_.back();
  const bool passed = result.verdict == Verdict::kPassed;
  std::string runs;
  if (runs_ > 1)
    runs = passed ? Concat(runs_, " runs, ") : Concat(failed_runs_, " of ", runs_, " runs, ");
  Progress::Hide();
  std::printf("%s  %s  %s%.0f ms\n%s%s", passed ? "ok    " : "FAILED", OneLine(result.path).c_str(),
              runs.c_str(), result.ms, result.text.c_str(), passed ? "" : "\n");
  std::fflush(stdout);
}

Verdict ReplaySummary::Finish() const {
  Verdict worst = Verdict::kPassed;
  int passed = 0;
  for (const Result& result : results_) {
    worst = std::max(worst, result.verdict);
    passed += result.verdict == Verdict::kPassed ? 1 : 0;
  }
  Progress::Hide();
  std::printf("%d passed, %d failed\n", passed, static_cast<int>(results_.size()) - passed);
  return worst;
}

}  // namespace tidemark
