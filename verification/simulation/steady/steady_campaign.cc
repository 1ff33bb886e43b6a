#include "verification/simulation/steady/steady_campaign.h"

#include <cstdio>
#include <map>
#include <optional>
#include <string>

#include "absl/strings/str_format.h"
#include "common/base/concat.h"
#include "common/process/progress.h"
#include "verification/simulation/campaign/isolated.h"
#include "verification/simulation/steady/scenario.h"
#include "verification/simulation/steady/steady_run.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation::steady {
namespace {

struct ScenarioTotals {
  uint64_t run_count = 0;
  std::map<std::string, uint64_t> failures_by_check;  // by check
};

void Print(const std::string& text) {
  Progress::Hide();
  std::fputs(text.c_str(), stdout);
  std::fflush(stdout);
}

RunResult SimulateSeed(uint64_t seed, bool prints_timeline) {
  const Scenario scenario = DrawScenario(seed);
  std::string timeline = Concat(Describe(scenario), "\n");
  const ScenarioResult outcome = RunScenario(scenario, seed, prints_timeline ? &timeline : nullptr);
  if (prints_timeline) Print(timeline);
  return {.violation = outcome.violation,
          .ended_at_us = outcome.ended_at.us,
          .event_count = outcome.event_count};
}

std::string RowNameOf(uint64_t seed) {
  const std::string_view name = kShapes[ShapeIndexOf(seed)].name;
  return IsMixed(seed) ? Concat(name.substr(0, name.find(',')), ", mixed") : std::string(name);
}

std::string FormatTable(const std::map<std::string, ScenarioTotals>& totals_by_row) {
  std::string table;
  for (const auto& [row, row_totals] : totals_by_row) {
    uint64_t passed_count = row_totals.run_count;
    std::string failures_text;
    for (const auto& [check, count] : row_totals.failures_by_check) {
      passed_count -= count;
      ConcatTo(&failures_text, failures_text.empty() ? "; failed: " : ", ", check, " ", count);
    }
    absl::StrAppendFormat(&table, "%-30s %d of %d passed%s\n", row, passed_count,
                          row_totals.run_count, failures_text);
  }
  return table;
}

}  // namespace

absl::StatusOr<uint64_t> RunCampaign(const CampaignOptions& options) {
  SeedBatch batch{
      .first_seed = options.first_seed, .seed_count = options.seed_count, .jobs = options.jobs};
  batch.simulate = [&](const Settings& settings, ForkPolicy* /*fork_policy*/) {
    return SimulateSeed(settings.seed, /*prints_timeline=*/options.seed_count == 1);
  };
  std::map<std::string, ScenarioTotals> totals_by_row;
  RunResult totals;
  uint64_t finished_count = 0;
  uint64_t failed_count = 0;
  std::optional<uint64_t> first_failed_seed;
  absl::Status status = RunBatch(batch, [&](const SeedRun& run) {
    ScenarioTotals& row_totals = totals_by_row[RowNameOf(run.seed)];
    ++row_totals.run_count;
    totals.ended_at_us += run.result.ended_at_us;
    totals.event_count += run.result.event_count;
    if (const std::optional<check::Violation>& violation = run.result.violation) {
      ++failed_count;
      ++row_totals.failures_by_check[violation->check];
      first_failed_seed = first_failed_seed.value_or(run.seed);
      Print(Concat("seed ", run.seed, ": ", violation->check, ": ", violation->text, "\n  ",
                   Describe(DrawScenario(run.seed)), "\n"));
    }
    Progress::Emit(
        Concat(++finished_count, " of ", options.seed_count, " seeds, ", failed_count, " failed"));
    return failed_count == 0 || options.keep_going;
  });
  Progress::Hide();
  if (!status.ok()) return status;
  Print(Concat(finished_count, " seeds under steady load, ", failed_count, " failed; ",
               totals.ended_at_us / kSecondUs, " simulated seconds, ", totals.event_count,
               " events\n", FormatTable(totals_by_row)));
  if (first_failed_seed && options.seed_count > 1) {
    Print(Concat("\nTo see one second by second:\n",
                 "  bazel run --config=opt //harness -- simulate --steady --seed=",
                 *first_failed_seed, "\n"));
  }
  return failed_count;
}

}  // namespace tidemark::simulation::steady
