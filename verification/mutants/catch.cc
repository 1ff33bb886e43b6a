// Runs mutants one after the other: the product with one planted bug each. Prints for each which
// test or check caught it.
//
// Exits with 0 if each mutant was caught by a test or check that its row names. With --control,
// runs the product without mutants, and exits with 0 if nothing fails.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "common/base/concat.h"
#include "gtest/gtest.h"
#include "verification/mutants/active.h"
#include "verification/mutants/catch_result.h"
#include "verification/mutants/explored.h"
#include "verification/mutants/mutant.h"
#include "verification/mutants/report.h"
#include "verification/mutants/script.h"
#include "verification/mutants/seeds.h"
#include "verification/simulation/campaign/isolated.h"
#include "verification/simulation/faults/fault_names.h"

namespace tidemark::mutants {
namespace {

// More than any seed needs without a mutant.
constexpr uint64_t kMaxEvents = 2'000'000;

struct Flags {
  std::vector<std::string> names;
  std::string area;
  bool is_control = false;
  bool by_seeds = false;
  bool prints_report = false;
  uint64_t max_seeds = 0;
  int futures_per_point = 0;
  std::string transcript_path;
  // If given, these take precedence over what the row says.
  uint64_t first_seed = 0;
  std::string faults;
  int node_count = 0;
  int64_t sim_seconds = 0;
  int64_t operations_per_second = 0;
  bool storm = false;
  bool calm = false;
  bool store = false;
};

// Returns what is wrong with the name, or an empty text.
std::string ValidateMutantName(const std::string& name) {
  const auto& all_mutants = AllMutants();
  const bool exists = std::ranges::contains(all_mutants, name, &Mutant::name);
  return exists ? "" : "there is no mutant " + name;
}

void DefineFlags(CLI::App* app, Flags* flags) {
  app->add_option("--name", flags->names, "Run this mutant; can be repeated [all]")
      ->check(ValidateMutantName);
  app->add_option("--area", flags->area, "Run the mutants of this table, for example elections");
  app->add_flag("--control", flags->is_control,
                "Run without a mutant: all scripts must pass, and no seed may fail");
  app->add_flag("--by-seeds", flags->by_seeds,
                "Use seeds even for mutants that have a script or a search");
  app->add_flag("--report", flags->prints_report, "Print a table at the end");
  app->add_option("--first-seed", flags->first_seed, "The first seed [as in the row, or 1]");
  app->add_option("--seeds", flags->max_seeds,
                  "The most seeds to try for each mutant [1000; with --control 60]");
  app->add_option("--futures", flags->futures_per_point,
                  "How often to continue from each rare situation with other random numbers [0]");
  app->add_option("--transcript", flags->transcript_path,
                  "Write a transcript of the run that caught the mutant to this file");
  app->add_option("--sim-seconds", flags->sim_seconds, "Simulated time with faults");
  app->add_option("--nodes", flags->node_count,
                  "How many nodes [as in the row, or drawn from the seed]");
  app->add_option("--rate", flags->operations_per_second,
                  "How many operations all clients together begin in a simulated second");
  app->add_option("--faults", flags->faults, simulation::FaultNames());
  app->add_flag("--storm", flags->storm,
                "In every seed, let short faults follow each other closely");
  app->add_flag("--store", flags->store,
                "Let clients also scan, watch, and use versions, expiry and bounds");
  app->add_flag("--calm", flags->calm,
                "Run without faults, and check that every request is answered");
}

simulation::SeedBatch BatchFor(const Mutant& mutant, const Flags& flags) {
  constexpr uint64_t kDefaultSeeds = 1'000;
  constexpr uint64_t kControlSeeds = 60;
  constexpr int64_t kDefaultSimSeconds = 20;
  const uint64_t default_seeds = flags.is_control ? kControlSeeds : kDefaultSeeds;
  simulation::SeedBatch batch;
  batch.seed_count = flags.max_seeds > 0 ? flags.max_seeds : default_seeds;
  batch.futures_per_point = flags.futures_per_point;
  const auto first_nonzero = [](auto flag, auto row, auto default_value) {
    if (flag != 0) return flag;
    return row != 0 ? row : default_value;
  };
  batch.first_seed = first_nonzero(flags.first_seed, mutant.first_seed, uint64_t{1});
  simulation::Settings& settings = batch.settings;
  settings.sim_seconds = first_nonzero(flags.sim_seconds, mutant.seconds, kDefaultSimSeconds);
  settings.node_count = first_nonzero(flags.node_count, mutant.nodes, 0);
  const auto default_rate = static_cast<int64_t>(settings.operations_per_second);
  settings.operations_per_second =
      static_cast<int>(first_nonzero(flags.operations_per_second, mutant.rate, default_rate));
  settings.forces_storm = flags.storm || mutant.storm;
  using simulation::Workload;
  const Workload default_workload = flags.is_control ? Workload::kDrawn : Workload::kRegisters;
  settings.workload = flags.store || mutant.store ? Workload::kStore : default_workload;
  if (mutant.replicas) settings.workload = Workload::kReplicas;
  // Mutants always run with the simulator's random options, because many mutants are caught only
  // with the tiny limits in those options. Only the control run, which has no mutant, may use the
  // options of the `serve` command.
  if (!flags.is_control) settings.serve_options = false;
  settings.max_events = kMaxEvents;
  const bool calm = flags.calm || mutant.calm;
  settings.checks_liveness = !calm;
  const std::string& faults = flags.faults.empty() ? mutant.faults : flags.faults;
  const auto parsed = simulation::ParseFaults(calm ? "none" : faults.empty() ? "all" : faults);
  if (!parsed.ok()) throw CLI::ValidationError("--faults", std::string(parsed.status().message()));
  settings.fault_mask = *parsed;
  return batch;
}

bool IsExpectedCatch(const Mutant& mutant, const CatchResult& result) {
  if (result.caught_by.empty()) return false;
  if (result.caught_by == mutant.script || result.caught_by == mutant.search) return true;
  const auto& checks = mutant.expect;
  return std::ranges::contains(checks, result.caught_by);
}

std::string ExpectedCatcherText(const Mutant& mutant) {
  if (!mutant.script.empty()) return mutant.script;
  return mutant.search.empty() ? absl::StrJoin(mutant.expect, " or ") : mutant.search;
}

std::string FormatResult(const std::string& name, const CatchResult& result, int64_t elapsed_ms) {
  const std::string seed_text =
      result.seed > 0 ? Concat(" at seed ", result.seed, " (the ", result.seeds_tried, ". tried; ",
                               std::lround(result.simulated_seconds), " simulated seconds)")
                      : std::string();
  if (result.caught_by.empty()) {
    return Concat(name, ": not caught", seed_text, ", ", elapsed_ms, " ms");
  }
  return Concat(name, ": caught by ", result.caught_by, seed_text, ", ", elapsed_ms,
                " ms: ", result.message.substr(0, result.message.find('\n')));
}

CatchResult TryToCatch(const Mutant& mutant, const Flags& flags) {
  if (!mutant.script.empty() && !flags.by_seeds) return PlayScript(mutant.script);
  if (!mutant.search.empty() && !flags.by_seeds) return FindBySearch(mutant.search);
  return SearchSeeds(BatchFor(mutant, flags), flags.transcript_path);
}

// Activates `mutant` and tries to catch it.
MutantResult RunMutant(const Mutant& mutant, const Flags& flags) {
  const auto started_at = std::chrono::steady_clock::now();
  active = mutant.number;
  MutantResult result{mutant, TryToCatch(mutant, flags)};
  result.elapsed_ms = std::chrono::duration_cast<std::chrono::milliseconds>(
                          std::chrono::steady_clock::now() - started_at)
                          .count();
  std::cout << FormatResult(mutant.name, result.catch_result, result.elapsed_ms) << std::endl;
  return result;
}

bool RunControls(const Flags& flags) {
  std::set<std::string> scripts;
  for (const Mutant& mutant : AllMutants()) {
    if (!mutant.script.empty()) scripts.insert(mutant.script);
  }
  bool all_passed = true;
  for (const std::string& script : scripts) {
    const std::string name = Concat("control of ", script);
    all_passed &= RunMutant({.name = name, .script = script}, flags).catch_result.caught_by.empty();
  }
  return RunMutant({.name = "control"}, flags).catch_result.caught_by.empty() && all_passed;
}

// Returns whether this process has to run the mutant with this number. Bazel may have divided them
// among several processes.
bool IsInThisShard(size_t number) {
  const char* const shards = getenv("TEST_TOTAL_SHARDS");
  const char* const shard = getenv("TEST_SHARD_INDEX");
  size_t shard_count = 1;
  size_t shard_index = 0;
  if (shards == nullptr || shard == nullptr) return true;
  if (!absl::SimpleAtoi(shards, &shard_count) || !absl::SimpleAtoi(shard, &shard_index)) {
    return true;
  }
  return number % shard_count == shard_index;
}

// By creating this file, a test tells Bazel that it supports shards.
void DeclareShardSupport() {
  if (const char* const file = getenv("TEST_SHARD_STATUS_FILE")) std::ofstream(file).flush();
}

// A mutant that the explorer must catch as well is hunted twice.
void AddRunsOf(const Mutant& mutant, std::vector<Mutant>* runs) {
  runs->push_back(mutant);
  if (mutant.search.empty() || (mutant.script.empty() && mutant.expect.empty())) return;
  runs->back().search.clear();
  runs->push_back(mutant);
  runs->back().script.clear();
  runs->back().expect.clear();
}

std::vector<Mutant> SelectMutants(const Flags& flags) {
  std::vector<Mutant> selected;
  for (const Mutant& mutant : AllMutants()) {
    const auto& names = flags.names;
    const bool is_named = names.empty() || std::ranges::contains(names, mutant.name);
    if (is_named && (flags.area.empty() || mutant.area == flags.area)) AddRunsOf(mutant, &selected);
  }
  return selected;
}

bool HasCatcher(const Mutant& mutant) {
  if (!mutant.script.empty()) return HasScript(mutant.script);
  return mutant.search.empty() || HasSearch(mutant.search);
}

bool RunSelectedMutants(const Flags& flags) {
  std::vector<MutantResult> results;
  const std::vector<Mutant> selected = SelectMutants(flags);
  if (selected.empty()) throw CLI::ValidationError("--area", "no table has such a mutant");
  bool all_passed = true;
  for (size_t i = 0; i < selected.size(); ++i) {
    const Mutant& mutant = selected[i];
    if (!IsInThisShard(i)) continue;
    if (!HasCatcher(mutant)) {
      std::cout << mutant.name << ": there is no " << ExpectedCatcherText(mutant) << std::endl;
      all_passed = false;
      continue;
    }
    results.push_back(RunMutant(mutant, flags));
    results.back().was_expected = IsExpectedCatch(mutant, results.back().catch_result);
    if (results.back().was_expected) continue;
    std::cout << mutant.name << ": expected: " << ExpectedCatcherText(mutant) << std::endl;
    all_passed = false;
  }
  if (flags.prints_report) std::cout << "\n" << FormatReport(results);
  return all_passed;
}

}  // namespace
}  // namespace tidemark::mutants

int main(int argc, char** argv) {
  constexpr int kUsage = 2;
  namespace mutants = tidemark::mutants;
  mutants::Flags flags;
  CLI::App app("Checks that tests catch planted bugs (mutants)");
  mutants::DefineFlags(&app, &flags);
  int gtest_argc = 1;
  testing::InitGoogleTest(&gtest_argc, argv);
  mutants::DeclareShardSupport();
  try {
    app.parse(argc, argv);
    return (flags.is_control ? mutants::RunControls(flags) : mutants::RunSelectedMutants(flags))
               ? 0
               : 1;
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : kUsage;
  }
}
