#include "verification/commands/explore_command.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "common/base/concat.h"
#include "common/process/counts.h"
#include "common/process/processors.h"
#include "common/process/progress.h"
#include "harness/transcript/terminal.h"
#include "verification/explore/commands.h"
#include "verification/explore/explorer.h"
#include "verification/explore/options.h"
#include "verification/explore/report.h"
#include "verification/explore/searches.h"
#include "verification/explore/starts.h"

namespace tidemark {
namespace {

using explore::Budget;

constexpr int kBadArgumentsExitCode = 2;

struct ExploreArguments {
  std::string search_name;
  explore::WorldOptions world;
  explore::SearchLimits limits;
  int jobs = 0;
};

void PrintProgress(const explore::SearchProgress& progress) {
  Progress::Emit(Concat("depth ", progress.depth, ", ", progress.states, " states"));
}

std::vector<std::string> SearchNames() {
  std::vector<std::string> names;
  for (const explore::Search& search : explore::AllSearches()) names.emplace_back(search.name);
  return names;
}

// Returns what is wrong with the arguments, or an empty text.
std::string FindArgumentError(const explore::WorldOptions& world) {
  if (world.start_name == "figure8" && world.node_count != 3) {
    return "--start=figure8 needs three nodes";
  }
  const bool starts_after_election =
      world.start_name == "reelected" || world.start_name == "restarted_and_reelected";
  if (starts_after_election &&
      (world.budgets[Budget::kElections] == 0 || world.node_count < 2 || world.node_count > 3)) {
    return "this start needs --elections, and two or three nodes";
  }
  const bool starts_with_member_change =
      world.start_name == "members" || world.start_name == "asked";
  if (starts_with_member_change && !world.has_member_changes) return "this start needs --change";
  if (world.budgets[explore::Budget::kChanges] > 0 && world.member_changes.empty()) {
    return "--changes needs --change, which says what the operators may ask for";
  }
  if (world.founder_count > world.node_count) return "there are more --founders than --nodes";
  const auto is_node = [&](const std::string& name) {
    return name.size() == 2 && name[0] == 'n' && name[1] > '0' &&
           static_cast<size_t>(name[1] - '0') <= world.node_count;
  };
  for (const protocol::ChangeMember& change : world.member_changes) {
    if (!is_node(change.node)) return Concat("there is no node ", change.node);
    if (!change.replacement.empty() && !is_node(change.replacement)) {
      return Concat("there is no node ", change.replacement);
    }
  }
  return "";
}

int RunExplore(ExploreArguments arguments) {
  if (!arguments.search_name.empty()) {
    const explore::Search search = *explore::FindSearch(arguments.search_name);
    arguments.world = search.world;
    arguments.limits.max_depth = std::min(arguments.limits.max_depth, search.depth);
  }
  if (const std::string error = FindArgumentError(arguments.world); !error.empty()) {
    transcript::ReportError("explore", error);
    return kBadArgumentsExitCode;
  }
  arguments.limits.jobs =
      arguments.jobs > 0 ? arguments.jobs : static_cast<int>(UsableProcessors());
  const explore::Report report = explore::Explore(arguments.world, arguments.limits, PrintProgress);
  Progress::Hide();
  std::fputs(TextOf(report).c_str(), stdout);
  return report.stop_reason == explore::Report::StopReason::kViolation ? 1 : 0;
}

void AddBudget(CLI::App* explore, ExploreArguments* arguments, const char* flag, Budget budget,
               int default_value, int max, const char* help) {
  arguments->world.budgets.Set(budget, static_cast<uint8_t>(default_value));
  explore
      ->add_option_function<int>(
          flag,
          [arguments, budget](int value) {
            arguments->world.budgets.Set(budget, static_cast<uint8_t>(value));
          },
          help)
      ->check(CLI::Range(0, max));
}

void AddBudgets(CLI::App* explore, ExploreArguments* arguments) {
  AddBudget(explore, arguments, "--writes", Budget::kWrites, 2, 9, "The most writes [2]");
  AddBudget(explore, arguments, "--reads", Budget::kReads, 0, 1, "The most linearizable reads [0]");
  AddBudget(
      explore, arguments, "--timeouts", Budget::kTimeouts, 1, 9,
      "The most election timeouts, and leaders that step down because no majority answers [1]");
  AddBudget(explore, arguments, "--heartbeats", Budget::kHeartbeats, 0, 9,
            "The most heartbeats [0]");
  AddBudget(explore, arguments, "--crashes", Budget::kCrashes, 1, 9,
            "The most crashes. Each may lose any part of what was not yet on disk [1]");
  AddBudget(explore, arguments, "--drops", Budget::kDrops, 1, 9,
            "The most messages that are lost [1]");
  AddBudget(explore, arguments, "--duplicates", Budget::kDuplicates, 0, 9,
            "The most messages that arrive twice [0]");
  AddBudget(explore, arguments, "--elections", Budget::kElections, 0, 9,
            "The most elections that happen in one step [0]");
  AddBudget(explore, arguments, "--requests", Budget::kRequests, 0, 9,
            "The most requests to nodes without a log, which make them bootstrap a cluster [0]");
  AddBudget(explore, arguments, "--late-answers", Budget::kLateAnswers, 0, 9,
            "The most answers that reach a leader just before it must step down [0]");
  AddBudget(explore, arguments, "--wipes", Budget::kWipes, 0, 9,
            "The most crashes after which a node comes back with an empty disk [0]");
  AddBudget(explore, arguments, "--transfers", Budget::kTransfers, 0, 9,
            "The most times that a leader hands its leadership over [0]");
  AddBudget(explore, arguments, "--changes", Budget::kChanges, 0, 9,
            "The most membership requests that leaders get; the same request may be repeated [0]");
}

void ParseChanges(const std::vector<std::string>& texts, ExploreArguments* arguments) {
  arguments->world.has_member_changes = true;
  for (const std::string& text : texts) {
    const auto change = explore::ParseChange(text);
    if (!change) throw CLI::ValidationError("--change", Concat("there is no change ", text));
    arguments->world.member_changes.push_back(*change);
  }
}

}  // namespace

void AddExploreCommand(CLI::App* app, int* exit_status) {
  auto arguments = std::make_shared<ExploreArguments>();
  CLI::App* explore = app->add_subcommand(
      "explore", "Check every execution of a small cluster, with the current consensus rules");
  explore
      ->add_option("--search", arguments->search_name,
                   "Run this predefined search. It replaces all flags that say where to begin and "
                   "what may happen")
      ->check(CLI::IsMember(SearchNames()));
  explore
      ->add_option("--start", arguments->world.start_name,
                   "The state in which the search begins [bootstrapped]")
      ->check(CLI::IsMember(explore::StartNames()));
  explore->add_option("--nodes", arguments->world.node_count, "How many nodes [3]")
      ->check(CLI::Range(size_t{1}, explore::kMaxNodes));
  explore
      ->add_option("--founders", arguments->world.founder_count,
                   "How many of the nodes found the cluster; the others can join it [all]")
      ->check(CLI::Range(size_t{1}, explore::kMaxNodes));
  explore->add_option_function<std::vector<std::string>>(
      "--change",
      [arguments](const std::vector<std::string>& texts) { ParseChanges(texts, arguments.get()); },
      "What operators may ask for, with --changes: add:n4, remove:n3, replace:n3:n4, promote:n4 "
      "or demote:n3. Can be repeated");
  AddBudgets(explore, arguments.get());
  explore
      ->add_option("--batch", arguments->world.entries_per_message,
                   "The most entries in one AppendEntries message [1]")
      ->check(AtLeast(1));
  explore->add_flag(
      "--fast-reads", arguments->world.fast_reads,
      "Let the read also arrive at a follower, which may be answered without a round");
  explore->add_flag("--instant-disks", arguments->world.instant_disks,
                    "Let disks finish each write within the step that begins it");
  explore->add_flag(
      "--must-recover", arguments->world.must_recover,
      "Also check that from each state the cluster can recover: elect a leader and commit");
  explore
      ->add_option("--depth", arguments->limits.max_depth,
                   "The most steps in an execution [no limit]")
      ->check(AtLeast(0));
  explore
      ->add_option("--max-states", arguments->limits.max_states,
                   "Stop after this many states [no limit]")
      ->check(CLI::Range(uint64_t{1}, uint64_t{1} << 60));
  explore
      ->add_option("--max-seconds", arguments->limits.max_seconds,
                   "Stop after this many seconds [no limit]")
      ->check(AtLeast(1));
  explore->add_option("--jobs", arguments->jobs, "How many threads to use [one for each processor]")
      ->check(AtLeast(1));
  explore->callback([arguments, exit_status] { *exit_status = RunExplore(*arguments); });
}

}  // namespace tidemark
