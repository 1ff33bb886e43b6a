#include "harness/run/run.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <sstream>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "cluster/temp_dir.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "harness/run/like_maelstrom.h"
#include "harness/run/regression_test.h"
#include "harness/run/scenario_runner.h"
#include "harness/run/schedule.h"
#include "harness/run/signals.h"
#include "harness/run/store.h"
#include "harness/run/verdict.h"
#include "harness/transcript/terminal.h"

namespace tidemark::run {
namespace {

namespace fs = std::filesystem;

const char* LabelOf(Status status) {
  switch (status) {
    case Status::kKept:
      return "PASSED";
    case Status::kBroken:
      return "FAILED";
    case Status::kWrongUsage:
    case Status::kNoVerdict:
      return "NOT TESTED";
  }
  return "";
}

// Looks where execvp does. Returns an empty text if the program is there.
std::string WhyNoProgram(const std::string& program) {
  constexpr char kMissing[] = "there is no such file, and no such program in PATH";
  std::error_code error;
  if (program.find('/') != std::string::npos) {
    const fs::file_status status = fs::status(program, error);
    if (!fs::status_known(status)) return error.message();
    return fs::is_regular_file(status) ? "" : kMissing;
  }
  const char* const path = std::getenv("PATH");
  std::istringstream folders(path != nullptr ? path : "/bin:/usr/bin");
  for (std::string folder; std::getline(folders, folder, ':');) {
    if (fs::is_regular_file(fs::path(folder) / program, error)) return "";
  }
  return kMissing;
}

// Returns whether a folder that the command names has been written to, for example by a recording.
bool WritesToNamedFolder(std::vector<std::string> words, fs::file_time_type since) {
  if (const char* const folder = std::getenv("HARNESS_RECORD_DIR")) words.emplace_back(folder);
  for (const std::string& word : words) {
    const fs::path folder = word.substr(word.starts_with('/') ? 0 : word.find('=') + 1);
    if (!folder.is_absolute()) continue;
    std::error_code error;
    for (fs::directory_iterator file(folder, error), end; file != end; file.increment(error)) {
      if (file->last_write_time(error) >= since) return true;
    }
  }
  return false;
}

class Runner {
 public:
  Runner(const Options& options, std::vector<Scenario> scenarios, std::string scratch)
      : options_(options), scenarios_(std::move(scenarios)), scratch_(std::move(scratch)) {}

  Status Run() {
    if (options_.like_maelstrom) {
      std::error_code error;
      const Place place = {NewFolder(), fs::absolute(options_.store, error) / ""};
      return RunLikeMaelstrom(options_, place) ? Status::kKept : Status::kBroken;
    }
    RemoveOldResults(options_);
    if (options_.workloads.empty()) return RunBoth();
    for (const Workload workload : options_.workloads) {
      dialect_.strings = workload == Workload::kRyw;
      if (const Status status = Test(workload); status != Status::kKept) return status;
    }
    return Status::kKept;
  }

 private:
  struct WorkloadRun {
    Workload workload = Workload::kRyw;
    StatusLine status;
    std::vector<Scenario> unplayed;
    std::vector<Outcome> outcomes;
    std::optional<Scenario> failed_scenario;

    bool GoesOn() const { return !outcomes.back().failed() && CaughtSignal() == 0; }
  };

  Status RunBoth() {
    const Status ryw = Test(Workload::kRyw);
    if ((ryw != Status::kKept && !only_lacks_) || CaughtSignal() != 0) return ryw;
    const Status lin_kv = Test(Workload::kLinKv);
    return lin_kv == Status::kKept ? ryw : lin_kv;
  }

  Status Test(Workload workload) {
    WorkloadRun test = {workload, StatusLine(NameOf(workload)), scenarios_};
    if (workload == Workload::kRyw) {
      std::erase_if(test.unplayed,
                    [](const Scenario& one) { return one.workload != Workload::kRyw; });
    }
    ScenarioRunner runner(
        options_, workload, dialect_, conditions_, [this] { return NewFolder(); }, &test.status);
    const Reached reached = Survey(&test);
    if (only_lacks_ && workload == Workload::kLinKv && options_.workloads.empty() &&
        CaughtSignal() == 0) {
      test.status.Erase();
      std::printf("SKIPPED  lin-kv: The node did not serve write, read and cas. It need not.\n");
      return Status::kKept;
    }
    if (test.GoesOn() && !test.unplayed.empty()) {
      // The node can start, so from now on a slow start means only that the machine is busy.
      options_.init_limit = options_.RecoveryLimit();
      PlayScenarios(&test, &runner);
      if (test.GoesOn()) {
        Schedule schedule = NewSchedule(&test);
        if (schedule.Survey() == Reached::kTested) RandomFaults(test, &schedule);
        test.outcomes.push_back(schedule.Finish());
      }
    }
    const Status status = Report(test, reached);
    if (status != Status::kBroken || CaughtSignal() != 0) return status;

    test.status.Begin("looking for a short transcript that fails too");
    FindSharedFiles(&test);
    const std::optional<RegressionTest> found = FindRegressionTest(
        test.outcomes.back().result, test.failed_scenario ? &*test.failed_scenario : nullptr,
        test.unplayed, &runner);
    test.status.Erase();
    if (found || CaughtSignal() == 0) SaveRegressionTest(options_, found);
    return status;
  }

  // Without scenarios, the same cluster gets the random faults.
  Reached Survey(WorkloadRun* test) {
    while (true) {
      Schedule schedule = NewSchedule(test);
      const Reached reached = schedule.Survey();
      if (reached == Reached::kTested && test->unplayed.empty()) RandomFaults(*test, &schedule);
      test->outcomes = {schedule.Finish()};
      conditions_.init_time = schedule.init_time();
      const bool violated = !test->outcomes[0].result.violations.empty();
      only_lacks_ = reached == Reached::kNotOffered && !schedule.crashed() && !violated;
      if (violated || CaughtSignal() != 0) return reached;
      if (reached == Reached::kBadToken && std::exchange(dialect_.try_tokens, false)) {
        test->status.Begin(
            "trouble during a request with `session`: again without, in case that is why");
      } else if (reached == Reached::kNotStarted && schedule.crashed() &&
                 std::exchange(conditions_.own_folder, false)) {
        test->status.Begin("the node ends in an empty folder: again in this one");
      } else {
        return reached;
      }
    }
  }

  // Clusters that share their files would damage each other's data, and so cause false alarms.
  void FindSharedFiles(WorkloadRun* test) {
    if (std::exchange(knows_files_, true)) return;
    conditions_.shares_files = WritesToNamedFolder(options_.command, began_) ||
                               NewSchedule(test).MayHave(test->outcomes[0].result.calls[0].key());
    if (conditions_.shares_files)
      test->status.Begin("the nodes seem to share files, so only one cluster runs at a time");
  }

  void PlayScenarios(WorkloadRun* test, ScenarioRunner* runner) {
    FindSharedFiles(test);
    while (test->GoesOn() && !test->unplayed.empty()) {
      std::vector<PlayedScenario> played =
          runner->Play(test->unplayed, ScenarioRunner::Until::kViolation);
      // The other clusters may have taken the CPU time or the ports, so that is no verdict yet.
      const auto stalled = [](const PlayedScenario& one) { return one.stalled; };
      if (runner->jobs() > 1 && std::erase_if(played, stalled) > 0) {
        conditions_.max_jobs = std::max<size_t>(1, runner->jobs() / 4);
        test->status.Begin(Concat("a cluster did not serve beside the others: again, ",
                                  runner->jobs(), " at a time"));
        test->outcomes[0].result.notes.emplace_back(
            "A cluster did not serve while others ran, but did when its scenario was repeated. If "
            "the machine was not busy, the nodes may hang at times.");
      }
      AddOutcomes(std::move(played), test);
    }
  }

  static void AddOutcomes(std::vector<PlayedScenario> played, WorkloadRun* test) {
    // A wrong answer says more than a crash.
    std::ranges::stable_sort(played, {}, [](const PlayedScenario& one) {
      return std::pair(!one.outcome.result.violations.empty(), one.outcome.failed());
    });
    for (PlayedScenario& one : played) {
      if (one.outcome.failed()) test->failed_scenario = one.scenario;
      std::erase_if(test->unplayed,
                    [&](const Scenario& other) { return other.text == one.scenario.text; });
      test->outcomes.push_back(std::move(one.outcome));
    }
  }

  void RandomFaults(const WorkloadRun& test, Schedule* schedule) const {
    int64_t missing = 100;
    for (const Outcome& outcome : test.outcomes)
      missing -= std::ranges::count_if(outcome.result.calls, &Call::served);
    schedule->RandomFaults(MustRecover(test));
    if (missing > 0) schedule->GoOnUntilServed(static_cast<size_t>(missing));
  }

  // Nodes could hide a lost write by never serving again. But a simple design without elections
  // need not send again what was lost.
  bool MustRecover(const WorkloadRun& test) const {
    return options_.faults.contains(FaultKind::kRestart) ||
           !options_.faults.contains(FaultKind::kPartition) ||
           std::ranges::any_of(test.outcomes, &Outcome::HadElection);
  }

  Status Report(const WorkloadRun& test, Reached reached) const {
    const Verdict verdict = VerdictOn(test.outcomes, options_);
    std::string text = Concat(LabelOf(verdict.status), "  ", NameOf(test.workload), ": ",
                              verdict.headline, "\n", verdict.details);
    const bool not_understood = reached == Reached::kNoWrite || reached == Reached::kNotOffered;
    if (not_understood && verdict.status == Status::kNoVerdict && options_.workloads.empty() &&
        CaughtSignal() == 0) {
      text += test.workload == Workload::kRyw
                  ? "  If the node is for Maelstrom's lin-kv, whose keys and values are integers, "
                    "add -w lin-kv.\n"
                  : "  A node should refuse a request that it does not know with error 10. To "
                    "leave out lin-kv, add -w ryw.\n";
    }
    if (test.failed_scenario)
      ConcatTo(&text, "  the scenario:   ", test.failed_scenario->title, "\n");
    test.status.Erase();
    std::fputs(text.c_str(), stdout);
    std::fflush(stdout);
    SaveOutcome(options_, test.outcomes.back(), verdict);
    return verdict.status;
  }

  Schedule NewSchedule(WorkloadRun* test) {
    return {options_,
            test->workload,
            {NewFolder(), "", conditions_.own_folder},
            &dialect_,
            &test->status};
  }

  std::string NewFolder() {
    std::string folder = Concat(scratch_, "/", ++folders_);
    std::error_code error;
    fs::create_directory(folder, error);
    return folder;
  }

  Options options_;
  const std::vector<Scenario> scenarios_;
  const std::string scratch_;
  const fs::file_time_type began_ = fs::file_time_type::clock::now();
  int folders_ = 0;
  Dialect dialect_;
  Conditions conditions_;
  bool knows_files_ = false;
  bool only_lacks_ = false;  // the last workload has a request that the node does not serve
};

}  // namespace

int RunWorkloads(Options options) {
  if (const std::string why = options.like_maelstrom ? "" : WhyNoProgram(options.command[0]);
      !why.empty()) {
    transcript::ReportError("run", Concat("cannot run ", options.command[0], ": ", why));
    return static_cast<int>(Status::kWrongUsage);
  }
  absl::StatusOr<std::vector<Scenario>> scenarios = LoadScenarios(options);
  if (!scenarios.ok()) {
    transcript::ReportError("run", MessageOf(scenarios.status()));
    return static_cast<int>(Status::kWrongUsage);
  }
  CatchSignals();
  const absl::StatusOr<cluster::TempDir> scratch = cluster::TempDir::Create();
  if (!scratch.ok()) {
    transcript::ReportError("run", MessageOf(scratch.status()));
    return static_cast<int>(Status::kNoVerdict);
  }
  if (options.store.empty())
    options.store = options.like_maelstrom ? scratch->path() : "harness-run";
  std::error_code error;
  fs::create_directories(options.store, error);
  if (error || access(options.store.c_str(), W_OK) != 0) {
    transcript::ReportError(
        "run", Concat("cannot write to the folder ", options.store, ": name another with --store"));
    return static_cast<int>(Status::kWrongUsage);
  }
  const Status status = Runner(options, *std::move(scenarios), scratch->path()).Run();
  return CaughtSignal() != 0 ? 128 + CaughtSignal() : static_cast<int>(status);
}

}  // namespace tidemark::run
