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
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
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
  bool control = false;
  bool by_seeds = false;
  bool report = false;
  uint64_t seeds = 0;
  int futures = 0;
  std::string transcript;
  // If given, these take precedence over what the row says.
  uint64_t first_seed = 0;
  std::string faults;
  int nodes = 0;
  int64_t seconds = 0;
  int64_t rate = 0;
  bool storm = false;
  bool calm = false;
  bool store = false;
};

// Returns what is wrong with the name, or an empty text.
std::string IsMutant(const std::string& name) {
  const auto& all = AllMutants();
  const bool found = std::any_of(all.begin(), all.end(),
                                 [&](const Mutant& mutant) { return mutant.name == name; });
  return found ? "" : "there is no mutant " + name;
}

void Define(CLI::App* app, Flags* flags) {
  app->add_option("--name", flags->names, "Run this mutant; can be repeated [all]")
      ->check(IsMutant);
  app->add_option("--area", flags->area, "Run the mutants of this table, for example elections");
  app->add_flag("--control", flags->control,
                "Run without a mutant: all scripts must pass, and no seed may fail");
  app->add_flag("--by-seeds", flags->by_seeds,
                "Use seeds even for mutants that have a script or a search");
  app->add_flag("--report", flags->report, "Print a table at the end");
  app->add_option("--first-seed", flags->first_seed, "The first seed [as in the row, or 1]");
  app->add_option("--seeds", flags->seeds,
                  "The most seeds to try for each mutant [1000; with --control 60]");
  app->add_option("--futures", flags->futures,
                  "How often to continue from each rare situation with other random numbers [0]");
  app->add_option("--transcript", flags->transcript,
                  "Write a transcript of the run that caught the mutant to this file");
  app->add_option("--sim-seconds", flags->seconds, "Simulated time with faults");
  app->add_option("--nodes", flags->nodes,
                  "How many nodes [as in the row, or drawn from the seed]");
  app->add_option("--rate", flags->rate,
                  "How many operations all clients together begin in a simulated second");
  app->add_option("--faults", flags->faults, simulation::FaultNames());
  app->add_flag("--storm", flags->storm,
                "In every seed, let short faults follow each other closely");
  app->add_flag("--store", flags->store,
                "Let clients also scan, watch, and use versions, expiry and bounds");
  app->add_flag("--calm", flags->calm,
                "Run without faults, and check that every request is answered");
}

simulation::Batch BatchFor(const Mutant& mutant, const Flags& flags) {
  constexpr uint64_t kSeeds = 1'000;
  constexpr uint64_t kControlSeeds = 60;
  constexpr int64_t kSeconds = 20;
  const uint64_t by_default = flags.control ? kControlSeeds : kSeeds;
  simulation::Batch batch;
  batch.seeds = flags.seeds > 0 ? flags.seeds : by_default;
  batch.futures = flags.futures;
  const auto given = [](auto flag, auto row, auto otherwise) {
    if (flag != 0) return flag;
    return row != 0 ? row : otherwise;
  };
  batch.first_seed = given(flags.first_seed, mutant.first_seed, uint64_t{1});
  simulation::Settings& settings = batch.settings;
  settings.sim_seconds = given(flags.seconds, mutant.seconds, kSeconds);
  settings.nodes = given(flags.nodes, mutant.nodes, 0);
  const auto rate = static_cast<int64_t>(settings.operations_per_second);
  settings.operations_per_second = static_cast<int>(given(flags.rate, mutant.rate, rate));
  settings.storm = flags.storm || mutant.storm;
  using simulation::Workload;
  const Workload usual = flags.control ? Workload::kDrawn : Workload::kRegisters;
  settings.workload = flags.store || mutant.store ? Workload::kStore : usual;
  if (mutant.replicas) settings.workload = Workload::kReplicas;
  // Mutants always run with the simulator's random options, because many mutants are caught only
  // with the tiny limits in those options. Only the control run, which has no mutant, may use the
  // options of the `serve` command.
  if (!flags.control) settings.serve_options = false;
  settings.max_events = kMaxEvents;
  const bool calm = flags.calm || mutant.calm;
  settings.liveness = !calm;
  const std::string& faults = flags.faults.empty() ? mutant.faults : flags.faults;
  const auto parsed = simulation::ParseFaults(calm ? "none" : faults.empty() ? "all" : faults);
  if (!parsed.ok()) throw CLI::ValidationError("--faults", std::string(parsed.status().message()));
  settings.faults = *parsed;
  return batch;
}

bool Expected(const Mutant& mutant, const Found& found) {
  if (found.by.empty()) return false;
  if (found.by == mutant.script || found.by == mutant.search) return true;
  const auto& checks = mutant.expect;
  return std::find(checks.begin(), checks.end(), found.by) != checks.end();
}

std::string Expectation(const Mutant& mutant) {
  if (!mutant.script.empty()) return mutant.script;
  return mutant.search.empty() ? absl::StrJoin(mutant.expect, " or ") : mutant.search;
}

std::string Say(const std::string& name, const Found& found, int64_t ms) {
  const std::string tried =
      found.seed > 0 ? absl::StrCat(" at seed ", found.seed, " (the ", found.tried, ". tried; ",
                                    std::lround(found.simulated_seconds), " simulated seconds)")
                     : std::string();
  if (found.by.empty()) return absl::StrCat(name, ": not caught", tried, ", ", ms, " ms");
  return absl::StrCat(name, ": caught by ", found.by, tried, ", ", ms,
                      " ms: ", found.what.substr(0, found.what.find('\n')));
}

Found Find(const Mutant& mutant, const Flags& flags) {
  if (!mutant.script.empty() && !flags.by_seeds) return PlayScript(mutant.script);
  if (!mutant.search.empty() && !flags.by_seeds) return FindBySearch(mutant.search);
  return SearchSeeds(BatchFor(mutant, flags), flags.transcript);
}

// Activates `mutant` and tries to catch it.
Caught SearchFor(const Mutant& mutant, const Flags& flags) {
  const auto began = std::chrono::steady_clock::now();
  active = mutant.number;
  Caught caught{mutant, Find(mutant, flags)};
  caught.ms = std::chrono::duration_cast<std::chrono::milliseconds>(
                  std::chrono::steady_clock::now() - began)
                  .count();
  std::cout << Say(mutant.name, caught.found, caught.ms) << std::endl;
  return caught;
}

bool Controls(const Flags& flags) {
  std::set<std::string> scripts;
  for (const Mutant& mutant : AllMutants()) {
    if (!mutant.script.empty()) scripts.insert(mutant.script);
  }
  bool sound = true;
  for (const std::string& script : scripts) {
    const std::string name = absl::StrCat("control of ", script);
    sound &= SearchFor({.name = name, .script = script}, flags).found.by.empty();
  }
  return SearchFor({.name = "control"}, flags).found.by.empty() && sound;
}

// Returns whether this process has to run the mutant with this number. Bazel may have divided them
// among several processes.
bool Ours(size_t number) {
  const char* const shards = getenv("TEST_TOTAL_SHARDS");
  const char* const shard = getenv("TEST_SHARD_INDEX");
  size_t all = 1;
  size_t ours = 0;
  if (shards == nullptr || shard == nullptr) return true;
  if (!absl::SimpleAtoi(shards, &all) || !absl::SimpleAtoi(shard, &ours)) return true;
  return number % all == ours;
}

// By creating this file, a test tells Bazel that it supports shards.
void ReportToBazel() {
  if (const char* const file = getenv("TEST_SHARD_STATUS_FILE")) std::ofstream(file).flush();
}

// A mutant that the explorer must catch as well is hunted twice.
void AddHunts(const Mutant& mutant, std::vector<Mutant>* hunts) {
  hunts->push_back(mutant);
  if (mutant.search.empty() || (mutant.script.empty() && mutant.expect.empty())) return;
  hunts->back().search.clear();
  hunts->push_back(mutant);
  hunts->back().script.clear();
  hunts->back().expect.clear();
}

std::vector<Mutant> Chosen(const Flags& flags) {
  std::vector<Mutant> chosen;
  for (const Mutant& mutant : AllMutants()) {
    const auto& names = flags.names;
    const bool named =
        names.empty() || std::find(names.begin(), names.end(), mutant.name) != names.end();
    if (named && (flags.area.empty() || mutant.area == flags.area)) AddHunts(mutant, &chosen);
  }
  return chosen;
}

bool HasCatcher(const Mutant& mutant) {
  if (!mutant.script.empty()) return HasScript(mutant.script);
  return mutant.search.empty() || HasSearch(mutant.search);
}

bool SearchForAll(const Flags& flags) {
  std::vector<Caught> all;
  const std::vector<Mutant> chosen = Chosen(flags);
  if (chosen.empty()) throw CLI::ValidationError("--area", "no table has such a mutant");
  bool sound = true;
  for (size_t i = 0; i < chosen.size(); ++i) {
    const Mutant& mutant = chosen[i];
    if (!Ours(i)) continue;
    if (!HasCatcher(mutant)) {
      std::cout << mutant.name << ": there is no " << Expectation(mutant) << std::endl;
      sound = false;
      continue;
    }
    all.push_back(SearchFor(mutant, flags));
    all.back().expected = Expected(mutant, all.back().found);
    if (all.back().expected) continue;
    std::cout << mutant.name << ": expected: " << Expectation(mutant) << std::endl;
    sound = false;
  }
  if (flags.report) std::cout << "\n" << Report(all);
  return sound;
}

}  // namespace
}  // namespace tidemark::mutants

int main(int argc, char** argv) {
  constexpr int kUsage = 2;
  namespace mutants = tidemark::mutants;
  mutants::Flags flags;
  CLI::App app("Checks that tests catch planted bugs (mutants)");
  mutants::Define(&app, &flags);
  int gtest_argc = 1;
  testing::InitGoogleTest(&gtest_argc, argv);
  mutants::ReportToBazel();
  try {
    app.parse(argc, argv);
    return (flags.control ? mutants::Controls(flags) : mutants::SearchForAll(flags)) ? 0 : 1;
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : kUsage;
  }
}
