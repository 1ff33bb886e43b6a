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

const char* LabelOf(ExitStatus status) {
  switch (status) {
    case ExitStatus::kPassed:
      return "PASSED";
    case ExitStatus::kFailed:
      return "FAILED";
    case ExitStatus::kUsageError:
    case ExitStatus::kNoVerdict:
      return "NOT TESTED";
  }
  return "";
}

transcript::ReplayVerdict ToReplayVerdict(ExitStatus status) {
  if (status == ExitStatus::kPassed) return transcript::ReplayVerdict::kPassed;
  return status == ExitStatus::kFailed ? transcript::ReplayVerdict::kMismatch
                                       : transcript::ReplayVerdict::kCannotRun;
}

// Searches for `program` as execvp does. Returns why it was not found, or "" if it was.
std::string ExplainIfProgramMissing(const std::string& program) {
  constexpr char kNotFoundReason[] = "there is no such file, and no such program in PATH";
  std::error_code error;
  if (program.contains('/')) {
    const fs::file_status status = fs::status(program, error);
    if (!fs::status_known(status)) return error.message();
    return fs::is_regular_file(status) ? "" : kNotFoundReason;
  }
  const char* const path = std::getenv("PATH");
  std::istringstream folders(path != nullptr ? path : "/bin:/usr/bin");
  for (std::string folder; std::getline(folders, folder, ':');) {
    if (fs::is_regular_file(fs::path(folder) / program, error)) return "";
  }
  return kNotFoundReason;
}

// Returns whether a folder has a file modified since `since`, such as a recording. Looks at the
// absolute paths in the node's command and in HARNESS_RECORD_DIR.
bool WritesToNamedFolder(std::vector<std::string> args, fs::file_time_type since) {
  if (const char* const folder = std::getenv("HARNESS_RECORD_DIR")) args.emplace_back(folder);
  for (const std::string& arg : args) {
    const fs::path folder = arg.substr(arg.starts_with('/') ? 0 : arg.find('=') + 1);
    if (!folder.is_absolute()) continue;
    std::error_code error;
    for (fs::directory_iterator file(folder, error), end; file != end; file.increment(error)) {
      if (file->last_write_time(error) >= since) return true;
    }
  }
  return false;
}

class WorkloadRunner {
 public:
  WorkloadRunner(const RunOptions& options, std::vector<Scenario> scenarios,
                 std::string scratch_dir)
      : user_options_(options),
        options_(options),
        scenarios_(std::move(scenarios)),
        scratch_dir_(std::move(scratch_dir)),
        fixed_leader_detector_(options.ElectionTimeout()) {}

  ExitStatus Run() {
    if (options_.like_maelstrom) {
      std::error_code error;
      const ClusterFolders folders = {NewFolder(), fs::absolute(options_.results_dir, error) / ""};
      const WorkloadVerdict verdict = RunLikeMaelstrom(options_, folders);
      // Scripts parse stdout, which has only the figures.
      std::fprintf(stderr, "%s  %s\n", LabelOf(verdict.status), verdict.headline.c_str());
      return verdict.status;
    }
    const bool runs_both_workloads = options_.workloads.empty();
    ExitStatus worst_status = ExitStatus::kPassed;
    for (const Workload workload :
         runs_both_workloads ? std::vector{Workload::kRyw, Workload::kLinKv} : options_.workloads) {
      if (!runs_both_workloads) features_.uses_strings = workload == Workload::kRyw;
      const ExitStatus status = TestWorkload(workload);
      if (status != ExitStatus::kPassed && worst_status != ExitStatus::kFailed) {
        worst_status = status;
      }
      const bool should_continue = status == ExitStatus::kPassed || options_.keep_going ||
                                   (runs_both_workloads && only_lacks_feature_);
      if (!should_continue || CaughtSignal() != 0) break;
    }
    if (!WriteJunit() && worst_status == ExitStatus::kPassed) {
      worst_status = ExitStatus::kNoVerdict;
      headlines_by_status_[worst_status] =
          " No answer was wrong, but the JUnit report could not be written.";
    }
    // The summary line repeats only the headlines of the workloads with the worst status. If other
    // workloads had warnings too, add the total number of warnings.
    if (shown_warnings_.size() > warnings_in_headlines_[worst_status]) {
      ConcatTo(&headlines_by_status_[worst_status], " In all, ",
               report::FormatCount(shown_warnings_.size(), "warning"), ".");
    }
    std::printf("%s %s\n", LabelOf(worst_status), headlines_by_status_[worst_status].c_str());
    return worst_status;
  }

 private:
  struct WorkloadTest {
    Workload workload = Workload::kRyw;
    StatusLine status_line;
    std::vector<Scenario> scenarios;
    std::vector<Scenario> unplayed_scenarios;
    std::vector<ClusterOutcome> outcomes;
    std::map<std::string, const Scenario*> scenarios_by_name;

    bool HasFailed() const { return std::ranges::any_of(outcomes, &ClusterOutcome::HasFailed); }
    // Returns the scenario that produced `outcome`; null for random requests.
    const Scenario* ScenarioOf(const ClusterOutcome& outcome) const {
      const auto entry = scenarios_by_name.find(outcome.scenario_name);
      return entry == scenarios_by_name.end() ? nullptr : entry->second;
    }
  };

  bool WriteJunit() const {
    if (options_.junit_path.empty()) return true;
    const absl::Status write_status =
        WriteFileAtomically(options_.junit_path, transcript::JunitXml(junit_results_, kRunSuite));
    if (!write_status.ok()) transcript::ReportError("run", MessageOf(write_status));
    return write_status.ok();
  }

  bool ShouldContinue(const WorkloadTest& test) const {
    return (options_.keep_going || !test.HasFailed()) && CaughtSignal() == 0;
  }

  ExitStatus TestWorkload(Workload workload) {
    WorkloadTest test = {workload, StatusLine(NameOf(workload)), scenarios_};
    for (Scenario& scenario : test.scenarios) {
      if (workload == Workload::kRyw && scenario.workload != workload) {
        scenario.exclusion_reason = kOnlyForLinKvReason;
      }
      test.scenarios_by_name.emplace(scenario.name, &scenario);
      if (scenario.exclusion_reason.empty()) test.unplayed_scenarios.push_back(scenario);
    }
    if (!options_.only_scenarios.empty() && test.unplayed_scenarios.empty()) {
      return ExitStatus::kPassed;
    }
    ScenarioRunner runner(
        options_, workload, features_, constraints_, &fixed_leader_detector_,
        [this] { return NewFolder(); }, &test.status_line);
    const FeatureCheckResult feature_result = CheckFeatures(&test);
    if (only_lacks_feature_ && MaySkip(workload) && CaughtSignal() == 0) {
      const std::string reason =
          Concat("This optional workload needs ",
                 workload == Workload::kRyw ? "write and ryw_read" : "write, read and cas",
                 ", and the node did not serve them all.");
      const std::string name(NameOf(workload));
      test.status_line.EraseProgress();
      std::printf("SKIPPED  %s: %s\n%s", name.c_str(), reason.c_str(),
                  workload::IndentLines(test.outcomes[0].uncaught_exception).c_str());
      junit_results_.push_back(
          {.path = name + "/verdict", .report_text = reason, .is_skipped = true});
      has_skipped_workload_ = true;
      return ExitStatus::kPassed;
    }
    const bool are_nodes_serving = feature_result == FeatureCheckResult::kSupported ||
                                   !test.outcomes[0].trial_result.violations.empty();
    if (are_nodes_serving && ShouldContinue(test) && !test.unplayed_scenarios.empty()) {
      // Raise the startup timeout: the node is known to start, so a slow start means only a busy
      // machine.
      options_.init_timeout = options_.RecoveryTimeout();
      PlayScenarios(&test, &runner);
      if (ShouldContinue(test) && !test.HasFailed() && options_.only_scenarios.empty()) {
        ClusterTester tester = NewClusterTester(&test);
        if (tester.CheckFeatures() == FeatureCheckResult::kSupported) RunRandomPhase(test, &tester);
        test.outcomes.push_back(tester.Finish());
      }
    }
    for (ClusterOutcome& outcome : test.outcomes) {
      if (const Scenario* const scenario = test.ScenarioOf(outcome)) {
        outcome.requirement =
            RequirementFor(*scenario, options_, fixed_leader_detector_.SeemsFixed());
      }
    }
    PutWorstLast(&test);
    const ExitStatus status = ReportVerdict(test, feature_result, are_nodes_serving);
    const bool has_violation = !test.outcomes.back().trial_result.violations.empty();
    if (has_violation && !has_regression_test_ && CaughtSignal() == 0) {
      FindAndSaveRegressionTest(&test, &runner);
    }
    return status;
  }

  // Returns whether `workload` may be skipped if the node does not support it. It may not if the
  // user asked for it or for one of its scenarios, or if the other workload was skipped. Without
  // --only, ryw is never skipped.
  bool MaySkip(Workload workload) const {
    if (!options_.workloads.empty() || has_skipped_workload_) return false;
    if (options_.only_scenarios.empty() && workload == Workload::kRyw) return false;
    return std::ranges::all_of(scenarios_, [this, workload](const Scenario& scenario) {
      const bool is_requested = !scenario.is_built_in || !options_.only_scenarios.empty();
      return !is_requested || scenario.workload != workload;
    });
  }

  // Moves the most informative failure to the end: a wrong answer before a crash, and an earlier,
  // simpler scenario before a later one.
  static void PutWorstLast(WorkloadTest* test) {
    const auto worst_outcome =
        std::ranges::max_element(test->outcomes, {}, [&](const ClusterOutcome& outcome) {
          const Scenario* const scenario = test->ScenarioOf(outcome);
          return std::tuple(!outcome.trial_result.violations.empty(), outcome.HasFailed(),
                            scenario != nullptr,
                            scenario == nullptr ? 0 : test->scenarios.data() - scenario);
        });
    if (worst_outcome->HasFailed()) {
      std::rotate(worst_outcome, worst_outcome + 1, test->outcomes.end());
    }
  }

  void FindAndSaveRegressionTest(WorkloadTest* test, ScenarioRunner* runner) {
    test->status_line.BeginStep("looking for a short transcript that fails too");
    DetectSharedFiles(test);
    const ClusterOutcome& worst_outcome = test->outcomes.back();
    std::vector<Scenario> other_scenarios = test->unplayed_scenarios;
    for (const ClusterOutcome& outcome : test->outcomes) {
      const Scenario* const scenario = test->ScenarioOf(outcome);
      if (&outcome != &worst_outcome && scenario != nullptr &&
          !outcome.trial_result.violations.empty()) {
        other_scenarios.push_back(*scenario);
      }
    }
    const std::optional<RegressionTest> regression_test =
        FindRegressionTest(worst_outcome.trial_result, test->ScenarioOf(worst_outcome),
                           std::move(other_scenarios), runner);
    test->status_line.EraseProgress();
    if (regression_test || CaughtSignal() == 0) {
      SaveRegressionTest(options_, regression_test, constraints_.shares_files);
    }
    has_regression_test_ = regression_test.has_value();
  }

  // Finds out what the node supports. If there are no scenarios to play, also runs the random
  // faults on this cluster.
  FeatureCheckResult CheckFeatures(WorkloadTest* test) {
    while (true) {
      ClusterTester tester = NewClusterTester(test);
      const FeatureCheckResult feature_result = tester.CheckFeatures();
      if (feature_result == FeatureCheckResult::kSupported && test->unplayed_scenarios.empty()) {
        RunRandomPhase(*test, &tester);
      }
      // A single scenario sends too few requests for a verdict, so send more here.
      if (feature_result == FeatureCheckResult::kSupported && !options_.only_scenarios.empty()) {
        tester.SendUntilServed(50);
      }
      test->outcomes = {tester.Finish()};
      fixed_leader_detector_.AddOutcome(test->outcomes[0]);
      constraints_.init_time = tester.init_time();
      const bool has_violation = !test->outcomes[0].trial_result.violations.empty();
      only_lacks_feature_ = feature_result == FeatureCheckResult::kFeatureMissing &&
                            !tester.node_crashed() && !has_violation;
      if (CaughtSignal() != 0) return feature_result;
      if (feature_result == FeatureCheckResult::kNumbersUnsupported) {
        test->status_line.BeginStep(
            "the node did not store a number; starting again with strings only");
        continue;
      }
      if (test->HasFailed() && DetectRememberedClients(test)) {
        test->status_line.BeginStep(
            "the nodes share files, and may remember an earlier cluster's clients; starting again "
            "with new ones, and only one cluster at a time");
        continue;
      }
      if (has_violation || CaughtSignal() != 0) return feature_result;
      if (feature_result == FeatureCheckResult::kBadToken &&
          std::exchange(features_.should_try_tokens, false)) {
        test->status_line.BeginStep(
            "a node failed during a request with `session`; starting again without that field");
      } else if (feature_result == FeatureCheckResult::kNotStarted && tester.node_crashed() &&
                 std::exchange(constraints_.uses_empty_folder, false)) {
        test->status_line.BeginStep(
            "a node exited when started in an empty folder; trying the current folder");
      } else {
        return feature_result;
      }
    }
  }

  // Until it is known whether clusters share files, clients are called c1, c2 and so on. Returns
  // whether these names may have caused the first cluster's failure, because a new cluster finds
  // that one's data. The clients then get new names.
  bool DetectRememberedClients(WorkloadTest* test) {
    const workload::TrialResult& first_trial = test->outcomes[0].trial_result;
    if (has_checked_shared_files_ || std::ranges::none_of(first_trial.calls, &Call::succeeded)) {
      return false;
    }
    if (NewClusterTester(test).LookUpEarlierKey(first_trial.calls[0].key()) !=
        ClusterTester::KeyLookup::kPresent) {
      return false;
    }
    has_checked_shared_files_ = true;
    constraints_.shares_files = true;
    return true;
  }

  // Detects whether separate clusters share files, which would corrupt their data and cause false
  // alarms. May start a second cluster to find out. Returns that cluster's outcome if it failed to
  // start; otherwise nullopt.
  std::optional<ClusterOutcome> DetectSharedFiles(WorkloadTest* test) {
    using KeyLookup = ClusterTester::KeyLookup;
    if (std::exchange(has_checked_shared_files_, true)) return std::nullopt;
    KeyLookup key_lookup = KeyLookup::kPresent;
    if (!WritesToNamedFolder(options_.node_command, started_at_)) {
      ClusterTester tester = NewClusterTester(test);
      key_lookup = tester.LookUpEarlierKey(test->outcomes[0].trial_result.calls[0].key());
      constraints_.shares_files = key_lookup != KeyLookup::kAbsent;
      if (key_lookup == KeyLookup::kNotStarted) return tester.Finish();
      // Only note the second cluster's failure. The first cluster survived the same requests, so
      // the cause may be files that it left behind.
      if (const std::string setup_error = tester.Finish().setup_error; !setup_error.empty()) {
        test->status_line.BeginStep(Concat("in a second cluster, ", setup_error));
        test->outcomes[0].trial_result.notes.push_back(
            Concat("In a second cluster, ", setup_error.substr(0, setup_error.find('\n'))));
      }
    }
    constraints_.shares_files = key_lookup != KeyLookup::kAbsent;
    if (constraints_.shares_files) {
      test->status_line.BeginStep(
          Concat(key_lookup == KeyLookup::kPresent
                     ? "the nodes seem to share files"
                     : "a second cluster did not show if it has the first one's data",
                 ", so only one cluster runs at a time"));
    }
    return std::nullopt;
  }

  void PlayScenarios(WorkloadTest* test, ScenarioRunner* runner) {
    using StopWhen = ScenarioRunner::StopWhen;
    if (std::optional<ClusterOutcome> startup_failure = DetectSharedFiles(test)) {
      return test->outcomes.push_back(*std::move(startup_failure));
    }
    test->status_line.BeginStep("playing the scenarios");
    while (ShouldContinue(*test) && !test->unplayed_scenarios.empty()) {
      std::vector<PlayedScenario> played_scenarios =
          runner->Play(test->unplayed_scenarios,
                       options_.keep_going ? StopWhen::kAllHaveEnded : StopWhen::kViolation);
      // Retry stalled scenarios with fewer parallel clusters, since the others may have used up the
      // CPU or the ports.
      const auto is_stalled = [](const PlayedScenario& entry) { return entry.is_stalled; };
      if (runner->MaxParallelJobs() > 1 && std::erase_if(played_scenarios, is_stalled) > 0) {
        constraints_.max_jobs = std::max<size_t>(1, runner->MaxParallelJobs() / 4);
        test->status_line.BeginStep(
            Concat("a cluster did not serve while others ran; trying again with ",
                   runner->MaxParallelJobs(), " at a time"));
        test->outcomes[0].trial_result.notes.emplace_back(
            "A cluster did not serve while others ran, but did when its scenario was repeated. If "
            "the machine was not busy, the nodes may hang at times.");
      }
      std::set<std::string> played_names;
      for (PlayedScenario& entry : played_scenarios) {
        played_names.insert(entry.scenario.name);
        test->outcomes.push_back(std::move(entry.outcome));
      }
      std::erase_if(test->unplayed_scenarios,
                    [&](const Scenario& entry) { return played_names.contains(entry.name); });
    }
  }

  void RunRandomPhase(const WorkloadTest& test, ClusterTester* tester) const {
    int64_t missing_requests = 100;
    for (const ClusterOutcome& outcome : test.outcomes) {
      missing_requests -= std::ranges::count_if(outcome.trial_result.calls, &Call::was_served);
    }
    tester->CheckForDroppedRequests();
    tester->RunRandomFaults(IsRecoveryRequired(test));
    if (missing_requests > 0) tester->SendUntilServed(static_cast<size_t>(missing_requests));
  }

  // Returns whether the nodes must serve again after the faults, so that silence cannot hide a lost
  // write. False only if the faults include partitions but no restarts, and no election was seen.
  // Such a simple implementation may never resend lost messages.
  bool IsRecoveryRequired(const WorkloadTest& test) const {
    return options_.faults.contains(FaultKind::kRestart) ||
           !options_.faults.contains(FaultKind::kPartition) ||
           std::ranges::any_of(test.outcomes, &ClusterOutcome::HadElection);
  }

  // Returns the workload's warnings, or none if there was a wrong answer.
  static std::vector<Warning> AllWarnings(const WorkloadTest& test) {
    if (!test.outcomes.back().trial_result.violations.empty()) return {};
    std::vector<Warning> warnings = WarningsOf(test.outcomes);
    for (const Scenario& scenario : test.scenarios) {
      warnings.append_range(scenario.warnings);
    }
    return warnings;
  }

  // If nothing failed and the nodes seem to have a fixed leader, returns a sentence that counts the
  // scenarios not carried out for lack of an election; otherwise "".
  std::string NoElectionRemark(const WorkloadTest& test) const {
    const auto count = static_cast<size_t>(
        std::ranges::count_if(test.outcomes, &ClusterOutcome::timed_out_on_election));
    if (count == 0 || test.HasFailed() || !fixed_leader_detector_.SeemsFixed()) return "";
    return Concat(" ", report::FormatCount(count, "scenario"), count == 1 ? " needs" : " need",
                  " an election, but no follower ever began one.");
  }

  // Prints and saves the workload's verdict. `are_nodes_serving` says whether the nodes worked well
  // enough to play scenarios.
  ExitStatus ReportVerdict(const WorkloadTest& test, FeatureCheckResult feature_result,
                           bool are_nodes_serving) {
    std::vector<Warning> warnings = AllWarnings(test);
    const WorkloadVerdict verdict =
        ApplyWarningsToVerdict(DecideVerdict(test.outcomes, options_), warnings, options_);
    // Show no warning that an earlier workload has shown.
    std::erase_if(warnings,
                  [this](const Warning& one) { return !shown_warnings_.insert(one.text).second; });
    const std::string election_remark = NoElectionRemark(test);
    const Scoreboard scoreboard(test.scenarios, test.outcomes);
    // If the requests before the scenarios failed, omit the scenario counts from the headline,
    // where they would look like the cause of the failure.
    const bool has_counts_in_headline =
        are_nodes_serving && (test.outcomes.size() > 1 || !test.HasFailed());
    const std::string headline = Concat(
        NameOf(test.workload), ": ", has_counts_in_headline ? scoreboard.FormatCounts() + " " : "",
        verdict.headline,
        warnings.empty() ? "" : Concat(" ", report::FormatCount(warnings.size(), "warning"), "."),
        election_remark);
    warnings_in_headlines_[verdict.status] += warnings.size();
    ConcatTo(&headlines_by_status_[verdict.status], " ", headline);
    std::string text = Concat(LabelOf(verdict.status), "  ", headline, "\n", verdict.details);
    const bool is_unsupported = feature_result == FeatureCheckResult::kNoWrite ||
                                feature_result == FeatureCheckResult::kFeatureMissing;
    if (is_unsupported && verdict.status == ExitStatus::kNoVerdict && options_.workloads.empty() &&
        CaughtSignal() == 0) {
      text += test.workload == Workload::kRyw
                  ? "  If the node is for Maelstrom's lin-kv, whose keys and values are integers, "
                    "add -w lin-kv.\n"
                  : "  A node should refuse a request that it does not know with error 10. To "
                    "leave out lin-kv, add -w ryw.\n";
    }
    for (const Warning& warning : warnings) {
      text += workload::IndentLines("warning: " + warning.text);
    }
    scoreboard.AppendJunitResults(test.workload, &junit_results_);
    junit_results_.push_back(
        {Concat(NameOf(test.workload), "/verdict"), ToReplayVerdict(verdict.status), text});
    junit_results_.back().warning_count = warnings.size();
    if (are_nodes_serving) {
      text += has_counts_in_headline ? scoreboard.FormatProblems()
                                     : workload::IndentLines(scoreboard.FormatCounts());
    }
    if (!election_remark.empty()) text += scoreboard.FormatExclusions();
    if (are_nodes_serving && !options_.keep_going && !test.unplayed_scenarios.empty() &&
        CaughtSignal() == 0) {
      text += "  To play the remaining scenarios despite a failure, add --keep-going.\n";
    }
    test.status_line.EraseProgress();
    std::fputs(text.c_str(), stdout);
    if (const ClusterOutcome& last_outcome = test.outcomes.back();
        last_outcome.HasFailed() && !last_outcome.scenario_name.empty()) {
      PrintFailedScenario(user_options_, test.workload, *test.ScenarioOf(last_outcome));
    }
    std::fflush(stdout);
    SaveOutcome(options_, test.outcomes.back(), verdict);
    return verdict.status;
  }

  ClusterTester NewClusterTester(WorkloadTest* test) {
    return {options_,
            test->workload,
            {NewFolder(), "", constraints_.uses_empty_folder, constraints_.shares_files},
            &features_,
            &test->status_line};
  }

  std::string NewFolder() {
    std::string folder = Concat(scratch_dir_, "/", ++folder_count_);
    std::error_code error;
    fs::create_directory(folder, error);
    return folder;
  }

  const RunOptions user_options_;
  RunOptions options_;
  const std::vector<Scenario> scenarios_;
  const std::string scratch_dir_;
  const fs::file_time_type started_at_ = fs::file_time_type::clock::now();
  int folder_count_ = 0;
  NodeFeatures features_;
  ClusterConstraints constraints_;
  FixedLeaderDetector fixed_leader_detector_;
  std::set<std::string> shown_warnings_;
  std::map<ExitStatus, size_t> warnings_in_headlines_;
  std::vector<transcript::TestCaseResult> junit_results_;
  std::map<ExitStatus, std::string> headlines_by_status_;  // for the final summary line
  bool has_regression_test_ = false;
  bool has_checked_shared_files_ = false;
  bool has_skipped_workload_ = false;  // one workload was skipped, so the other is required
  // The last workload failed only because the node lacks a feature.
  bool only_lacks_feature_ = false;
};

}  // namespace

int ListScenarios() {
  std::fputs(FormatScenarioList().c_str(), stdout);
  return 0;
}

int PrintScenario(const std::string& name) {
  const absl::StatusOr<std::string_view> text = ScenarioText(name);
  if (!text.ok()) {
    transcript::ReportError("run", MessageOf(text.status()));
    return static_cast<int>(ExitStatus::kUsageError);
  }
  transcript::PrintJsonLines(*text);
  return 0;
}

int RefuseRun(const RunOptions& options, const std::string& reason, ExitStatus status) {
  transcript::ReportError("run", reason);
  transcript::ReplaceOldJunit(options.junit_path, kRunSuite, reason);
  return static_cast<int>(status);
}

int RunWorkloads(RunOptions options) {
  if (const std::string reason =
          options.like_maelstrom ? "" : ExplainIfProgramMissing(options.node_command[0]);
      !reason.empty()) {
    return RefuseRun(options, Concat("cannot run ", options.node_command[0], ": ", reason));
  }
  absl::StatusOr<std::vector<Scenario>> scenarios = LoadScenarios(options);
  if (!scenarios.ok()) return RefuseRun(options, MessageOf(scenarios.status()));
  CatchSignals();
  const absl::StatusOr<cluster::TempDir> scratch_dir = cluster::TempDir::Create();
  if (!scratch_dir.ok()) {
    return RefuseRun(options, MessageOf(scratch_dir.status()), ExitStatus::kNoVerdict);
  }
  if (options.results_dir.empty()) {
    options.results_dir = options.like_maelstrom ? scratch_dir->path() : kDefaultResultsDir;
  }
  std::error_code error;
  fs::create_directories(options.results_dir, error);
  if (error || access(options.results_dir.c_str(), W_OK) != 0) {
    return RefuseRun(options, Concat("cannot write to the folder ", options.results_dir,
                                     ": name another with --store"));
  }
  if (!options.like_maelstrom) {
    absl::Status setup_status = CheckNoInputOverwritten(options);
    if (!setup_status.ok()) return RefuseRun(options, MessageOf(setup_status));
    setup_status = transcript::WritePlaceholderJunit(options.junit_path, kRunSuite);
    if (!setup_status.ok()) {
      return RefuseRun(options, MessageOf(setup_status), ExitStatus::kNoVerdict);
    }
    RemoveOldResults(options);
  }
  ReserveStdoutFor(options.junit_path);
  const ExitStatus status =
      WorkloadRunner(options, *std::move(scenarios), scratch_dir->path()).Run();
  return CaughtSignal() != 0 ? 128 + CaughtSignal() : static_cast<int>(status);
}

}  // namespace tidemark::run
