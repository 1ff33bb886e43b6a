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

struct Tally {
  uint64_t runs = 0;
  std::map<std::string, uint64_t> failed;  // by check
};

void Print(const std::string& text) {
  Progress::Hide();
  std::fputs(text.c_str(), stdout);
  std::fflush(stdout);
}

Result SimulateSeed(uint64_t seed, bool prints_timeline) {
  const Scenario scenario = DrawScenario(seed);
  std::string timeline = Concat(Describe(scenario), "\n");
  const Outcome outcome = Run(scenario, seed, prints_timeline ? &timeline : nullptr);
  if (prints_timeline) Print(timeline);
  return {.violation = outcome.violation, .ended_us = outcome.ended.us, .events = outcome.events};
}

std::string RowOf(uint64_t seed) {
  const std::string_view name = kShapes[ShapeOf(seed)].name;
  return IsMixed(seed) ? Concat(name.substr(0, name.find(',')), ", mixed") : std::string(name);
}

std::string Table(const std::map<std::string, Tally>& tallies) {
  std::string text;
  for (const auto& [row, tally] : tallies) {
    uint64_t passed = tally.runs;
    std::string failures;
    for (const auto& [check, count] : tally.failed) {
      passed -= count;
      ConcatTo(&failures, failures.empty() ? "; failed: " : ", ", check, " ", count);
    }
    absl::StrAppendFormat(&text, "%-30s %d of %d passed%s\n", row, passed, tally.runs, failures);
  }
  return text;
}

}  // namespace

absl::StatusOr<uint64_t> RunCampaign(const Campaign& campaign) {
  Batch batch{.first_seed = campaign.first_seed, .seeds = campaign.seeds, .jobs = campaign.jobs};
  batch.simulate = [&](const Settings& settings, ForkPolicy* /*fork_policy*/) {
    return SimulateSeed(settings.seed, /*prints_timeline=*/campaign.seeds == 1);
  };
  std::map<std::string, Tally> tallies;
  Result sums;
  uint64_t done = 0;
  uint64_t failed = 0;
  std::optional<uint64_t> first_failed;
  absl::Status status = RunBatch(batch, [&](const SeedRun& run) {
    Tally& tally = tallies[RowOf(run.seed)];
    ++tally.runs;
    sums.ended_us += run.result.ended_us;
    sums.events += run.result.events;
    if (const std::optional<check::Violation>& violation = run.result.violation) {
      ++failed;
      ++tally.failed[violation->check];
      first_failed = first_failed.value_or(run.seed);
      Print(Concat("seed ", run.seed, ": ", violation->check, ": ", violation->text, "\n  ",
                   Describe(DrawScenario(run.seed)), "\n"));
    }
    Progress::Emit(Concat(++done, " of ", campaign.seeds, " seeds, ", failed, " failed"));
    return failed == 0 || campaign.keep_going;
  });
  Progress::Hide();
  if (!status.ok()) return status;
  Print(Concat(done, " seeds under steady load, ", failed, " failed; ", sums.ended_us / kSecondUs,
               " simulated seconds, ", sums.events, " events\n", Table(tallies)));
  if (first_failed && campaign.seeds > 1) {
    Print(Concat("\nTo see one second by second:\n",
                 "  bazel run --config=opt //harness -- simulate --steady --seed=", *first_failed,
                 "\n"));
  }
  return failed;
}

}  // namespace tidemark::simulation::steady
