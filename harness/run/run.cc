#include "harness/run/run.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <system_error>
#include <tuple>
#include <utility>
#include <vector>

#include "cluster/temp_dir.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/atomic_file.h"
#include "common/text/streams.h"
#include "harness/report/message_summary.h"
#include "harness/run/cluster_tester.h"
#include "harness/run/fixed_leader.h"
#include "harness/run/like_maelstrom.h"
#include "harness/run/regression_test.h"
#include "harness/run/results_dir.h"
#include "harness/run/scenario_runner.h"
#include "harness/run/scoreboard.h"
#include "harness/run/signals.h"
#include "harness/run/verdict.h"
#include "harness/run/warnings.h"
#include "harness/transcript/terminal.h"

namespace tidemark::run {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kRunSuite = "harness run";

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

transcript::Verdict ResultOf(Status status) {
  if (status == Status::kKept) return transcript::Verdict::kPassed;
  return status == Status::kBroken ? transcript::Verdict::kMismatch
                                   : transcript::Verdict::kCannotRun;
}

// Searches for `program` as execvp does. Returns why it was not found, or "" if it was.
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

// Returns whether a folder has a file modified since `since`, such as a recording. Looks at the
// absolute paths in the node's command and in HARNESS_RECORD_DIR.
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
      : typed_(options),
        options_(options),
        scenarios_(std::move(scenarios)),
        scratch_(std::move(scratch)),
        fixed_leader_(options.ElectionLimit()) {}

  Status Run() {
    if (options_.like_maelstrom) {
      std::error_code error;
      const Place place = {NewFolder(), fs::absolute(options_.store, error) / ""};
      const Verdict verdict = RunLikeMaelstrom(options_, place);
      // Scripts parse stdout, which has only the figures.
      std::fprintf(stderr, "%s  %s\n", LabelOf(verdict.status), verdict.headline.c_str());
      return verdict.status;
    }
    const bool both = options_.workloads.empty();
    Status worst = Status::kKept;
    for (const Workload workload :
         both ? std::vector{Workload::kRyw, Workload::kLinKv} : options_.workloads) {
      if (!both) dialect_.strings = workload == Workload::kRyw;
      const Status status = Test(workload);
      if (status != Status::kKept && worst != Status::kBroken) worst = status;
      const bool continues =
          status == Status::kKept || options_.keep_going || (both && only_lacks_);
      if (!continues || CaughtSignal() != 0) break;
    }
    if (!WriteJunit() && worst == Status::kKept) {
      worst = Status::kNoVerdict;
      headlines_[worst] = " No answer was wrong, but the JUnit report could not be written.";
    }
    // The summary line repeats only the headlines of the workloads with the worst status. If other
    // workloads had warnings too, add the total number of warnings.
    if (warnings_.size() > warnings_in_headlines_[worst])
      ConcatTo(&headlines_[worst], " In all, ", report::Counted(warnings_.size(), "warning"), ".");
    std::printf("%s %s\n", LabelOf(worst), headlines_[worst].c_str());
    return worst;
  }

 private:
  struct WorkloadRun {
    Workload workload = Workload::kRyw;
    StatusLine status;
    std::vector<Scenario> scenarios;
    std::vector<Scenario> unplayed;
    std::vector<Outcome> outcomes;
    std::map<std::string, const Scenario*> by_name;

    bool Failed() const { return std::ranges::any_of(outcomes, &Outcome::failed); }
    // Returns the scenario that produced `outcome`; null for random requests.
    const Scenario* ScenarioOf(const Outcome& outcome) const {
      const auto found = by_name.find(outcome.scenario);
      return found == by_name.end() ? nullptr : found->second;
    }
  };

  bool WriteJunit() const {
    if (options_.junit.empty()) return true;
    const absl::Status written =
        WriteFileAtomically(options_.junit, transcript::JunitXml(results_, kRunSuite));
    if (!written.ok()) transcript::ReportError("run", MessageOf(written));
    return written.ok();
  }

  bool GoesOn(const WorkloadRun& test) const {
    return (options_.keep_going || !test.Failed()) && CaughtSignal() == 0;
  }

  Status Test(Workload workload) {
    WorkloadRun test = {workload, StatusLine(NameOf(workload)), scenarios_};
    for (Scenario& scenario : test.scenarios) {
      if (workload == Workload::kRyw && scenario.workload != workload)
        scenario.left_out = kNeedsLinKv;
      test.by_name.emplace(scenario.name, &scenario);
      if (scenario.left_out.empty()) test.unplayed.push_back(scenario);
    }
    if (!options_.only.empty() && test.unplayed.empty()) return Status::kKept;
    ScenarioRunner runner(
        options_, workload, dialect_, conditions_, &fixed_leader_, [this] { return NewFolder(); },
        &test.status);
    const ProbeStage reached = Survey(&test);
    if (only_lacks_ && MaySkip(workload) && CaughtSignal() == 0) {
      const std::string why =
          Concat("This optional workload needs ",
                 workload == Workload::kRyw ? "write and ryw_read" : "write, read and cas",
                 ", and the node did not serve them all.");
      const std::string name(NameOf(workload));
      test.status.Erase();
      std::printf("SKIPPED  %s: %s\n%s", name.c_str(), why.c_str(),
                  workload::Indented(test.outcomes[0].exception).c_str());
      results_.push_back({.path = name + "/verdict", .text = why, .skipped = true});
      has_skipped_ = true;
      return Status::kKept;
    }
    const bool serves =
        reached == ProbeStage::kTested || !test.outcomes[0].result.violations.empty();
    if (serves && GoesOn(test) && !test.unplayed.empty()) {
      // Raise the startup timeout: the node is known to start, so a slow start means only a busy
      // machine.
      options_.init_limit = options_.RecoveryLimit();
      PlayScenarios(&test, &runner);
      if (GoesOn(test) && !test.Failed() && options_.only.empty()) {
        Schedule schedule = NewSchedule(&test);
        if (schedule.Survey() == ProbeStage::kTested) RandomFaults(test, &schedule);
        test.outcomes.push_back(schedule.Finish());
      }
    }
    for (Outcome& outcome : test.outcomes) {
      if (const Scenario* const scenario = test.ScenarioOf(outcome))
        outcome.demand = DemandFor(*scenario, options_, fixed_leader_.IsEvident());
    }
    PutWorstLast(&test);
    const Status status = Report(test, reached, serves);
    const bool violated = !test.outcomes.back().result.violations.empty();
    if (violated && !has_test_ && CaughtSignal() == 0) LeaveTest(&test, &runner);
    return status;
  }

  // Returns whether `workload` may be skipped if the node does not support it. It may not if the
  // user asked for it or for one of its scenarios, or if the other workload was skipped. Without
  // --only, ryw is never skipped.
  bool MaySkip(Workload workload) const {
    if (!options_.workloads.empty() || has_skipped_) return false;
    if (options_.only.empty() && workload == Workload::kRyw) return false;
    return std::ranges::all_of(scenarios_, [this, workload](const Scenario& one) {
      const bool asked_for = !one.built_in || !options_.only.empty();
      return !asked_for || one.workload != workload;
    });
  }

  // Moves the most informative failure to the end: a wrong answer before a crash, and an earlier,
  // simpler scenario before a later one.
  static void PutWorstLast(WorkloadRun* test) {
    const auto worst = std::ranges::max_element(test->outcomes, {}, [&](const Outcome& outcome) {
      const Scenario* const scenario = test->ScenarioOf(outcome);
      return std::tuple(!outcome.result.violations.empty(), outcome.failed(), scenario != nullptr,
                        scenario == nullptr ? 0 : test->scenarios.data() - scenario);
    });
    if (worst->failed()) std::rotate(worst, worst + 1, test->outcomes.end());
  }

  void LeaveTest(WorkloadRun* test, ScenarioRunner* runner) {
    test->status.Begin("looking for a short transcript that fails too");
    FindSharedFiles(test);
    const Outcome& worst = test->outcomes.back();
    std::vector<Scenario> others = test->unplayed;
    for (const Outcome& outcome : test->outcomes) {
      const Scenario* const scenario = test->ScenarioOf(outcome);
      if (&outcome != &worst && scenario != nullptr && !outcome.result.violations.empty())
        others.push_back(*scenario);
    }
    const std::optional<RegressionTest> found =
        FindRegressionTest(worst.result, test->ScenarioOf(worst), std::move(others), runner);
    test->status.Erase();
    if (found || CaughtSignal() == 0) SaveRegressionTest(options_, found, conditions_.shares_files);
    has_test_ = found.has_value();
  }

  // Finds out what the node supports. If there are no scenarios to play, also runs the random
  // faults on this cluster.
  ProbeStage Survey(WorkloadRun* test) {
    while (true) {
      Schedule schedule = NewSchedule(test);
      const ProbeStage reached = schedule.Survey();
      if (reached == ProbeStage::kTested && test->unplayed.empty()) RandomFaults(*test, &schedule);
      // A single scenario sends too few requests for a verdict, so send more here.
      if (reached == ProbeStage::kTested && !options_.only.empty()) schedule.GoOnUntilServed(50);
      test->outcomes = {schedule.Finish()};
      fixed_leader_.Add(test->outcomes[0]);
      conditions_.init_time = schedule.init_time();
      const bool violated = !test->outcomes[0].result.violations.empty();
      only_lacks_ = reached == ProbeStage::kNotOffered && !schedule.crashed() && !violated;
      if (CaughtSignal() != 0) return reached;
      if (reached == ProbeStage::kNoNumbers) {
        test->status.Begin("the node did not store a number; starting again with strings only");
        continue;
      }
      if (test->Failed() && MayRememberClients(test)) {
        test->status.Begin(
            "the nodes share files, and may remember an earlier cluster's clients; starting again "
            "with new ones, and only one cluster at a time");
        continue;
      }
      if (violated || CaughtSignal() != 0) return reached;
      if (reached == ProbeStage::kBadToken && std::exchange(dialect_.try_tokens, false)) {
        test->status.Begin(
            "a node failed during a request with `session`; starting again without that field");
      } else if (reached == ProbeStage::kNotStarted && schedule.crashed() &&
                 std::exchange(conditions_.own_folder, false)) {
        test->status.Begin(
            "a node exited when started in an empty folder; trying the current folder");
      } else {
        return reached;
      }
    }
  }

  // Until it is known whether clusters share files, clients are called c1, c2 and so on. Returns
  // whether these names may have caused the first cluster's failure, because a new cluster finds
  // that one's data. The clients then get new names.
  bool MayRememberClients(WorkloadRun* test) {
    const workload::Result& first = test->outcomes[0].result;
    if (knows_files_ || std::ranges::none_of(first.calls, &Call::ok)) return false;
    if (NewSchedule(test).LookFor(first.calls[0].key()) != Schedule::Found::kYes) return false;
    knows_files_ = true;
    conditions_.shares_files = true;
    return true;
  }

  // Detects whether separate clusters share files, which would corrupt their data and cause false
  // alarms. May start a second cluster to find out. Returns that cluster's outcome if it failed to
  // start; otherwise nullopt.
  std::optional<Outcome> FindSharedFiles(WorkloadRun* test) {
    using Found = Schedule::Found;
    if (std::exchange(knows_files_, true)) return std::nullopt;
    Found found = Found::kYes;
    if (!WritesToNamedFolder(options_.command, began_)) {
      Schedule schedule = NewSchedule(test);
      found = schedule.LookFor(test->outcomes[0].result.calls[0].key());
      conditions_.shares_files = found != Found::kNo;
      if (found == Found::kNotStarted) return schedule.Finish();
      // Only note the second cluster's failure. The first cluster survived the same requests, so
      // the cause may be files that it left behind.
      if (const std::string trouble = schedule.Finish().trouble; !trouble.empty()) {
        test->status.Begin(Concat("in a second cluster, ", trouble));
        test->outcomes[0].result.notes.push_back(
            Concat("In a second cluster, ", trouble.substr(0, trouble.find('\n'))));
      }
    }
    conditions_.shares_files = found != Found::kNo;
    if (conditions_.shares_files) {
      test->status.Begin(Concat(
          found == Found::kYes ? "the nodes seem to share files"
                               : "a second cluster did not show if it has the first one's data",
          ", so only one cluster runs at a time"));
    }
    return std::nullopt;
  }

  void PlayScenarios(WorkloadRun* test, ScenarioRunner* runner) {
    using Until = ScenarioRunner::Until;
    if (std::optional<Outcome> not_started = FindSharedFiles(test)) {
      return test->outcomes.push_back(*std::move(not_started));
    }
    test->status.Begin("playing the scenarios");
    while (GoesOn(*test) && !test->unplayed.empty()) {
      std::vector<PlayedScenario> played = runner->Play(
          test->unplayed, options_.keep_going ? Until::kAllHaveEnded : Until::kViolation);
      // Retry stalled scenarios with fewer parallel clusters, since the others may have used up the
      // CPU or the ports.
      const auto stalled = [](const PlayedScenario& one) { return one.stalled; };
      if (runner->jobs() > 1 && std::erase_if(played, stalled) > 0) {
        conditions_.max_jobs = std::max<size_t>(1, runner->jobs() / 4);
        test->status.Begin(Concat("a cluster did not serve while others ran; trying again with ",
                                  runner->jobs(), " at a time"));
        test->outcomes[0].result.notes.emplace_back(
            "A cluster did not serve while others ran, but did when its scenario was repeated. If "
            "the machine was not busy, the nodes may hang at times.");
      }
      std::set<std::string> names;
      for (PlayedScenario& one : played) {
        names.insert(one.scenario.name);
        test->outcomes.push_back(std::move(one.outcome));
      }
      std::erase_if(test->unplayed, [&](const Scenario& one) { return names.contains(one.name); });
    }
  }

  void RandomFaults(const WorkloadRun& test, Schedule* schedule) const {
    int64_t missing = 100;
    for (const Outcome& outcome : test.outcomes)
      missing -= std::ranges::count_if(outcome.result.calls, &Call::served);
    schedule->CheckSilence();
    schedule->RandomFaults(MustRecover(test));
    if (missing > 0) schedule->GoOnUntilServed(static_cast<size_t>(missing));
  }

  // Returns whether the nodes must serve again after the faults, so that silence cannot hide a lost
  // write. False only if the faults include partitions but no restarts, and no election was seen.
  // Such a simple implementation may never resend lost messages.
  bool MustRecover(const WorkloadRun& test) const {
    return options_.faults.contains(FaultKind::kRestart) ||
           !options_.faults.contains(FaultKind::kPartition) ||
           std::ranges::any_of(test.outcomes, &Outcome::HadElection);
  }

  // Returns the workload's warnings, or none if there was a wrong answer.
  static std::vector<Warning> AllWarnings(const WorkloadRun& test) {
    if (!test.outcomes.back().result.violations.empty()) return {};
    std::vector<Warning> warnings = WarningsOf(test.outcomes);
    for (const Scenario& scenario : test.scenarios)
      warnings.insert(warnings.end(), scenario.warnings.begin(), scenario.warnings.end());
    return warnings;
  }

  // If nothing failed and the nodes seem to have a fixed leader, returns a sentence that counts the
  // scenarios not carried out for lack of an election; otherwise "".
  std::string WhyNoElection(const WorkloadRun& test) const {
    const auto count =
        static_cast<size_t>(std::ranges::count_if(test.outcomes, &Outcome::awaited_election));
    if (count == 0 || test.Failed() || !fixed_leader_.IsEvident()) return "";
    return Concat(" ", report::Counted(count, "scenario"), count == 1 ? " needs" : " need",
                  " an election, but no follower ever began one.");
  }

  // Prints and saves the workload's verdict. `serves` says whether the nodes worked well enough to
  // play scenarios.
  Status Report(const WorkloadRun& test, ProbeStage reached, bool serves) {
    std::vector<Warning> warnings = AllWarnings(test);
    const Verdict verdict = WithWarnings(VerdictOn(test.outcomes, options_), warnings, options_);
    // Show no warning that an earlier workload has shown.
    std::erase_if(warnings,
                  [this](const Warning& one) { return !warnings_.insert(one.text).second; });
    const std::string no_election = WhyNoElection(test);
    const Scoreboard board(test.scenarios, test.outcomes);
    // If the requests before the scenarios failed, omit the scenario counts from the headline,
    // where they would look like the cause of the failure.
    const bool counts_first = serves && (test.outcomes.size() > 1 || !test.Failed());
    const std::string headline = Concat(
        NameOf(test.workload), ": ", counts_first ? board.Counts() + " " : "", verdict.headline,
        warnings.empty() ? "" : Concat(" ", report::Counted(warnings.size(), "warning"), "."),
        no_election);
    warnings_in_headlines_[verdict.status] += warnings.size();
    ConcatTo(&headlines_[verdict.status], " ", headline);
    std::string text = Concat(LabelOf(verdict.status), "  ", headline, "\n", verdict.details);
    const bool not_understood =
        reached == ProbeStage::kNoWrite || reached == ProbeStage::kNotOffered;
    if (not_understood && verdict.status == Status::kNoVerdict && options_.workloads.empty() &&
        CaughtSignal() == 0) {
      text += test.workload == Workload::kRyw
                  ? "  If the node is for Maelstrom's lin-kv, whose keys and values are integers, "
                    "add -w lin-kv.\n"
                  : "  A node should refuse a request that it does not know with error 10. To "
                    "leave out lin-kv, add -w ryw.\n";
    }
    for (const Warning& warning : warnings) text += workload::Indented("warning: " + warning.text);
    board.AddResults(test.workload, &results_);
    results_.push_back({Concat(NameOf(test.workload), "/verdict"), ResultOf(verdict.status), text});
    results_.back().warnings = warnings.size();
    if (serves) text += counts_first ? board.Lines() : workload::Indented(board.Counts());
    if (!no_election.empty()) text += board.LeftOutLine();
    if (serves && !options_.keep_going && !test.unplayed.empty() && CaughtSignal() == 0)
      text += "  To play the remaining scenarios despite a failure, add --keep-going.\n";
    test.status.Erase();
    std::fputs(text.c_str(), stdout);
    if (const Outcome& last = test.outcomes.back(); last.failed() && !last.scenario.empty())
      PrintFailedScenario(typed_, test.workload, *test.ScenarioOf(last));
    std::fflush(stdout);
    SaveOutcome(options_, test.outcomes.back(), verdict);
    return verdict.status;
  }

  Schedule NewSchedule(WorkloadRun* test) {
    return {options_,
            test->workload,
            {NewFolder(), "", conditions_.own_folder, conditions_.shares_files},
            &dialect_,
            &test->status};
  }

  std::string NewFolder() {
    std::string folder = Concat(scratch_, "/", ++folders_);
    std::error_code error;
    fs::create_directory(folder, error);
    return folder;
  }

  const Options typed_;
  Options options_;
  const std::vector<Scenario> scenarios_;
  const std::string scratch_;
  const fs::file_time_type began_ = fs::file_time_type::clock::now();
  int folders_ = 0;
  Dialect dialect_;
  Conditions conditions_;
  FixedLeader fixed_leader_;
  std::set<std::string> warnings_;  // the warnings already shown
  std::map<Status, size_t> warnings_in_headlines_;
  std::vector<transcript::Result> results_;  // for JUnit
  std::map<Status, std::string> headlines_;  // the workloads' headlines, for the final summary line
  bool has_test_ = false;
  bool knows_files_ = false;
  bool has_skipped_ = false;  // one workload was skipped, so the other is required
  bool only_lacks_ = false;   // the last workload failed only because the node lacks a feature
};

}  // namespace

int ListScenarios() {
  std::fputs(ScenarioList().c_str(), stdout);
  return 0;
}

int PrintScenario(const std::string& name) {
  const absl::StatusOr<std::string_view> text = ScenarioText(name);
  if (!text.ok()) {
    transcript::ReportError("run", MessageOf(text.status()));
    return static_cast<int>(Status::kWrongUsage);
  }
  transcript::PrintJsonLines(*text);
  return 0;
}

int RefuseRun(const Options& options, const std::string& why, Status status) {
  transcript::ReportError("run", why);
  transcript::ReplaceOldJunit(options.junit, kRunSuite, why);
  return static_cast<int>(status);
}

int RunWorkloads(Options options) {
  if (const std::string why = options.like_maelstrom ? "" : WhyNoProgram(options.command[0]);
      !why.empty()) {
    return RefuseRun(options, Concat("cannot run ", options.command[0], ": ", why));
  }
  absl::StatusOr<std::vector<Scenario>> scenarios = LoadScenarios(options);
  if (!scenarios.ok()) return RefuseRun(options, MessageOf(scenarios.status()));
  CatchSignals();
  const absl::StatusOr<cluster::TempDir> scratch = cluster::TempDir::Create();
  if (!scratch.ok()) return RefuseRun(options, MessageOf(scratch.status()), Status::kNoVerdict);
  if (options.store.empty())
    options.store = options.like_maelstrom ? scratch->path() : kDefaultStore;
  std::error_code error;
  fs::create_directories(options.store, error);
  if (error || access(options.store.c_str(), W_OK) != 0) {
    return RefuseRun(options, Concat("cannot write to the folder ", options.store,
                                     ": name another with --store"));
  }
  if (!options.like_maelstrom) {
    absl::Status ready = CheckOutputsSpareInputs(options);
    if (!ready.ok()) return RefuseRun(options, MessageOf(ready));
    ready = transcript::BeginJunit(options.junit, kRunSuite);
    if (!ready.ok()) return RefuseRun(options, MessageOf(ready), Status::kNoVerdict);
    RemoveOldResults(options);
  }
  ReserveStdoutFor(options.junit);
  const Status status = Runner(options, *std::move(scenarios), scratch->path()).Run();
  return CaughtSignal() != 0 ? 128 + CaughtSignal() : static_cast<int>(status);
}

}  // namespace tidemark::run
