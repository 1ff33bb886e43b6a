#include "verification/simulation/campaign/coverage_report.h"

#include "absl/strings/str_format.h"
#include "common/base/concat.h"
#include "common/text/atomic_file.h"
#include "verification/simulation/campaign/coverage_points.h"

namespace tidemark::simulation {
namespace {

constexpr uint64_t kRecentSeeds = 1'000;
// A campaign of this size, with ten seconds for each seed, reaches everything by a wide margin.
constexpr uint64_t kMinSeedsForFullCoverage = 20'000;
constexpr int64_t kMinSecondsForFullCoverage = 10;

std::string Describe(const StepKind& step) {
  return Concat("a ", NameOf(step.role), ", by a ", NameOf(step.message_kind), " ",
                NameOf(step.term_relation), ", ", NameOf(step.outcome));
}

std::vector<std::string> MissingSteps(const RunCoverage& coverage) {
  std::vector<std::string> missing;
  for (size_t i = 0; i < kStepKindCount; ++i) {
    const StepKind step = StepKindAt(i);
    if (!coverage.steps[i] && IsExpectedStep(step)) missing.push_back(Describe(step));
  }
  return missing;
}

std::vector<std::string> MissingReplies(const RunCoverage& coverage) {
  std::vector<std::string> missing;
  for (size_t i = 0; i < kReplyKindCount; ++i) {
    // No simulated operator sets a limit for the data. The reference model of node/kv/testing
    // checks it.
    if (i == CoverageIndexOf(protocol::Reason::kDataFull)) continue;
    if (!coverage.replies[i] && !IsSentByFrontEnd(i)) missing.push_back(ReplyKindName(i));
  }
  return missing;
}

void AppendList(const std::string& title, const std::vector<std::string>& list, std::string* text) {
  if (list.empty()) return;
  ConcatTo(text, title, "\n");
  for (const std::string& item : list) ConcatTo(text, "  ", item, "\n");
}

std::string JsonList(const std::vector<std::string>& list) {
  std::string text = "[";
  for (const std::string& item : list) {
    ConcatTo(&text, text.size() == 1 ? "" : ", ", "\"", item, "\"");
  }
  return text + "]";
}

}  // namespace

void CoverageReport::AddRun(const RunCoverage& coverage, bool is_future) {
  ++(is_future ? future_count_ : seed_count_);
  coverage_.Merge(coverage);
  for (size_t i = 0; i < CoveragePoints().size(); ++i) {
    if (!coverage.coverage_points[i]) continue;
    if (point_stats_[i].run_count++ == 0) {
      point_stats_[i].first_seed = seed_count_ + (is_future ? 1 : 0);
    }
  }
}

std::vector<std::string> CoverageReport::MissingCoveragePoints() const {
  std::vector<std::string> missing;
  for (size_t i = 0; i < CoveragePoints().size(); ++i) {
    if (point_stats_[i].run_count == 0) missing.emplace_back(CoveragePoints()[i].name);
  }
  return missing;
}

std::string CoverageReport::DescribeCoveragePoints() const {
  std::vector<std::string> reached_once;
  std::vector<std::string> rows;
  size_t recently_reached = 0;
  for (size_t i = 0; i < CoveragePoints().size(); ++i) {
    const PointStats& stats = point_stats_[i];
    if (stats.run_count == 0) continue;
    if (stats.run_count == 1) reached_once.emplace_back(CoveragePoints()[i].name);
    if (seed_count_ > kRecentSeeds && stats.first_seed + kRecentSeeds > seed_count_) {
      ++recently_reached;
    }
    rows.push_back(absl::StrFormat("%8d %8d  %s", stats.run_count, stats.first_seed,
                                   CoveragePoints()[i].name));
  }
  std::string text = absl::StrFormat(
      "%d of %d coverage points reached, %d of them for the first time in the last 1,000 seeds\n",
      rows.size(), CoveragePoints().size(), recently_reached);
  AppendList("    runs  first in the n-th seed", rows, &text);
  AppendList("reached in one run only:", reached_once, &text);
  AppendList("coverage points that no run reached:", MissingCoveragePoints(), &text);
  return text;
}

std::string CoverageReport::DescribeStepsAndReplies(bool list_steps) const {
  const std::vector<std::string> missing = MissingSteps(coverage_);
  std::string text = absl::StrFormat(
      "steps (role, message, term, outcome): %d reached; %d that are expected were not\n",
      coverage_.steps.count(), missing.size());
  if (list_steps) AppendList("steps that no run made:", missing, &text);
  AppendList("errors, reasons and rows of the decision table that no client got:",
             MissingReplies(coverage_), &text);
  return text;
}

std::string CoverageReport::ToJson() const {
  std::string text =
      Concat("{\"seeds\": ", seed_count_, ", \"futures\": ", future_count_, ", \"landmarks\": [");
  for (size_t i = 0; i < CoveragePoints().size(); ++i) {
    ConcatTo(&text, i == 0 ? "" : ", ", "{\"name\": \"", CoveragePoints()[i].name,
             "\", \"runs\": ", point_stats_[i].run_count,
             ", \"first_seed\": ", point_stats_[i].first_seed, "}");
  }
  ConcatTo(&text, "], \"steps_missing\": ", JsonList(MissingSteps(coverage_)),
           ", \"never_told\": ", JsonList(MissingReplies(coverage_)), "}");
  return text;
}

absl::Status CoverageReport::WriteJson(const std::string& path) const {
  return WriteFileAtomically(path, ToJson() + "\n");
}

bool MustReachAllCoveragePoints(const Settings& settings, uint64_t seed_count) {
  const Settings defaults;
  return seed_count >= kMinSeedsForFullCoverage &&
         settings.sim_seconds >= kMinSecondsForFullCoverage && settings.fault_mask == kAllFaults &&
         settings.node_count == defaults.node_count &&
         settings.session_count == defaults.session_count &&
         settings.max_operations == defaults.max_operations &&
         settings.operations_per_second == defaults.operations_per_second &&
         settings.checks_liveness && settings.workload != Workload::kRegisters &&
         !settings.forces_storm && !settings.serve_options && settings.omitted_faults.empty() &&
         settings.omitted_operations.empty() && settings.reseeds.empty();
}

}  // namespace tidemark::simulation
