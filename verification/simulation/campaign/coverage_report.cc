#include "verification/simulation/campaign/coverage_report.h"

#include "absl/strings/str_format.h"
#include "common/base/concat.h"
#include "common/text/atomic_file.h"
#include "verification/simulation/campaign/coverage_points.h"

namespace tidemark::simulation {
namespace {

constexpr uint64_t kLately = 1'000;  // seeds
// A campaign of this size, with ten seconds for each seed, reaches everything by a wide margin.
constexpr uint64_t kSeedsForAll = 20'000;
constexpr int64_t kSecondsForAll = 10;

std::string Describe(const StepPlace& place) {
  return Concat("a ", NameOf(place.role), ", by a ", NameOf(place.kind), " ",
                NameOf(place.relation), ", ", NameOf(place.outcome));
}

std::vector<std::string> MissingSteps(const RunCoverage& reached) {
  std::vector<std::string> missing;
  for (size_t i = 0; i < kStepPlaces; ++i) {
    const StepPlace place = StepPlaceAt(i);
    if (!reached.steps[i] && IsExpected(place)) missing.push_back(Describe(place));
  }
  return missing;
}

std::vector<std::string> MissingReplies(const RunCoverage& reached) {
  std::vector<std::string> missing;
  for (size_t i = 0; i < kTold; ++i) {
    // No simulated operator sets a limit for the data. The reference model of node/kv/testing
    // checks it.
    if (i == NumberOf(protocol::Reason::kDataFull)) continue;
    if (!reached.told[i] && !IsSentByFrontEnd(i)) missing.push_back(ReportedAt(i));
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

void CoverageReport::Take(const RunCoverage& reached, bool is_future) {
  ++(is_future ? futures_ : seeds_);
  reached_.Add(reached);
  for (size_t i = 0; i < CoveragePoints().size(); ++i) {
    if (!reached.coverage_points[i]) continue;
    if (counts_[i].runs++ == 0) counts_[i].first_seed = seeds_ + (is_future ? 1 : 0);
  }
}

std::vector<std::string> CoverageReport::MissingCoveragePoints() const {
  std::vector<std::string> missing;
  for (size_t i = 0; i < CoveragePoints().size(); ++i) {
    if (counts_[i].runs == 0) missing.emplace_back(CoveragePoints()[i].name);
  }
  return missing;
}

std::string CoverageReport::DescribeCoveragePoints() const {
  std::vector<std::string> once;
  std::vector<std::string> each;
  size_t lately = 0;
  for (size_t i = 0; i < CoveragePoints().size(); ++i) {
    const Count& count = counts_[i];
    if (count.runs == 0) continue;
    if (count.runs == 1) once.emplace_back(CoveragePoints()[i].name);
    if (seeds_ > kLately && count.first_seed + kLately > seeds_) ++lately;
    each.push_back(
        absl::StrFormat("%8d %8d  %s", count.runs, count.first_seed, CoveragePoints()[i].name));
  }
  std::string text = absl::StrFormat(
      "%d of %d coverage points reached, %d of them for the first time in the last 1,000 seeds\n",
      each.size(), CoveragePoints().size(), lately);
  AppendList("    runs  first in the n-th seed", each, &text);
  AppendList("reached in one run only:", once, &text);
  AppendList("coverage points that no run reached:", MissingCoveragePoints(), &text);
  return text;
}

std::string CoverageReport::DescribeRest(bool each) const {
  const std::vector<std::string> missing = MissingSteps(reached_);
  std::string text = absl::StrFormat(
      "steps (role, message, term, outcome): %d reached; %d that are expected were not\n",
      reached_.steps.count(), missing.size());
  if (each) AppendList("steps that no run made:", missing, &text);
  AppendList("errors, reasons and rows of the decision table that no client got:",
             MissingReplies(reached_), &text);
  return text;
}

std::string CoverageReport::Json() const {
  std::string text =
      Concat("{\"seeds\": ", seeds_, ", \"futures\": ", futures_, ", \"landmarks\": [");
  for (size_t i = 0; i < CoveragePoints().size(); ++i) {
    ConcatTo(&text, i == 0 ? "" : ", ", "{\"name\": \"", CoveragePoints()[i].name,
             "\", \"runs\": ", counts_[i].runs, ", \"first_seed\": ", counts_[i].first_seed, "}");
  }
  ConcatTo(&text, "], \"steps_missing\": ", JsonList(MissingSteps(reached_)),
           ", \"never_told\": ", JsonList(MissingReplies(reached_)), "}");
  return text;
}

absl::Status CoverageReport::WriteJson(const std::string& path) const {
  return WriteFileAtomically(path, Json() + "\n");
}

bool MustReachAll(const Settings& settings, uint64_t seeds) {
  const Settings usual;
  return seeds >= kSeedsForAll && settings.sim_seconds >= kSecondsForAll &&
         settings.faults == kAllFaults && settings.nodes == usual.nodes &&
         settings.sessions == usual.sessions && settings.operations == usual.operations &&
         settings.operations_per_second == usual.operations_per_second && settings.liveness &&
         settings.workload != Workload::kRegisters && !settings.storm && !settings.serve_options &&
         settings.without_faults.empty() && settings.without_operations.empty() &&
         settings.reseeds.empty();
}

}  // namespace tidemark::simulation
