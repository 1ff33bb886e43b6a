#include "verification/commands/simulate_command.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "absl/strings/str_format.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/process/counts.h"
#include "common/process/processors.h"
#include "common/process/progress.h"
#include "common/text/one_line.h"
#include "common/text/streams.h"
#include "harness/report/read_file.h"
#include "harness/report_command.h"
#include "harness/transcript/terminal.h"
#include "verification/simulation/campaign/coverage_report.h"
#include "verification/simulation/campaign/isolated.h"
#include "verification/simulation/campaign/minimise.h"
#include "verification/simulation/campaign/ranges.h"
#include "verification/simulation/campaign/repeat.h"
#include "verification/simulation/campaign/reseeds.h"
#include "verification/simulation/campaign/result_line.h"
#include "verification/simulation/faults/fault_names.h"
#include "verification/simulation/steady/steady_campaign.h"
#include "verification/simulation/transcript.h"

namespace tidemark {
namespace {

using simulation::MinimisedRun;
using simulation::SeedBatch;
using simulation::SeedRun;
using simulation::Settings;

constexpr int kViolationExitCode = 1;
constexpr int kUsageExitCode = 2;
constexpr int kCannotRunExitCode = 3;
constexpr size_t kMaxPrintedFailures = 20;  // failing seeds that are printed one by one
// With fewer seeds, the coverage is printed only on request, because they reach too little.
constexpr uint64_t kMinSeedsForCoverageSummary = 100;

struct SimulateArguments {
  Settings settings;
  uint64_t seed_count = 1;
  std::string faults = "all";
  std::string workload;  // empty: drawn
  std::string without_faults;
  std::string without_operations;
  std::string reseed;
  int jobs = 0;
  int futures_per_point = 2;
  bool prints_coverage = false;
  std::string coverage_json_path;  // empty: none
  int max_minimise_runs = 300;
  bool no_liveness = false;
  bool keep_going = false;
  bool is_steady_load = false;
  std::string history_path;     // empty: none
  std::string transcript_path;  // empty: simulate-<seed>.jsonl for a failing seed
  std::string report_path;      // empty: none
};

int FailSimulate(int exit_code, std::string_view message) {
  transcript::ReportError("simulate", message);
  return exit_code;
}

int JobsOf(const SimulateArguments& arguments) {
  const int jobs = arguments.jobs > 0 ? arguments.jobs : static_cast<int>(UsableProcessors());
  return static_cast<int>(std::min<uint64_t>(static_cast<uint64_t>(jobs), arguments.seed_count));
}

class Campaign {
 public:
  explicit Campaign(const SimulateArguments& arguments) : arguments_(arguments) {}

  int Run() {
    SeedBatch batch;
    batch.settings = arguments_.settings;
    batch.first_seed = arguments_.settings.seed;
    batch.seed_count = arguments_.seed_count;
    batch.jobs = JobsOf(arguments_);
    // A single seed does not show which coverage points are rare.
    batch.futures_per_point = batch.seed_count > 1 ? arguments_.futures_per_point : 0;
    absl::Status status = simulation::RunBatch(batch, [this](const SeedRun& run) {
      OnRunEnded(run);
      return failures_by_seed_.empty() || arguments_.keep_going;
    });
    Progress::Hide();
    if (!status.ok()) return FailSimulate(kCannotRunExitCode, MessageOf(status));
    const double seconds = ElapsedSeconds();
    PrintTotals(seconds, batch.jobs);
    status = PrintCoverage();
    if (!status.ok()) return FailSimulate(kCannotRunExitCode, MessageOf(status));
    if (!arguments_.history_path.empty()) {
      status = simulation::WriteHistory(arguments_.settings, arguments_.history_path);
      if (!status.ok()) return FailSimulate(kCannotRunExitCode, MessageOf(status));
      Progress::Hide();
      std::printf("the history of the clients in the first seed: %s\n",
                  OneLine(arguments_.history_path).c_str());
    }
    if (failures_by_seed_.empty() && !CheckCoverageComplete()) return kViolationExitCode;
    if (failures_by_seed_.empty()) return WriteRequestedTranscript();
    return MinimiseAndReport(failures_by_seed_.begin()->first, failures_by_seed_.begin()->second);
  }

 private:
  void OnRunEnded(const SeedRun& run) {
    ++(run.is_future ? futures_done_ : seeds_done_);
    coverage_report_.AddRun(run.result.coverage, run.is_future);
    simulated_us_ += simulation::SimulatedUs(run);
    simulation::AddCounts(run.result, &totals_);
    if (arguments_.seed_count == 1) last_result_ = run.result;
    const bool is_new_failure =
        run.result.violation && failures_by_seed_.emplace(run.seed, run.result).second;
    if (is_new_failure && failures_by_seed_.size() <= kMaxPrintedFailures) {
      Progress::Hide();
      std::printf("seed %llu%s: %s: %s\n", static_cast<unsigned long long>(run.seed),
                  run.is_future ? ", in a future" : "", run.result.violation->check.c_str(),
                  ManyLines(run.result.violation->text).c_str());
      std::fflush(stdout);
    }
    const double seeds_per_second =
        static_cast<double>(seeds_done_) / std::max(ElapsedSeconds(), 1e-3);
    const double seconds_left =
        static_cast<double>(arguments_.seed_count - seeds_done_) / std::max(seeds_per_second, 1e-3);
    Progress::Emit(absl::StrFormat("%d of %d seeds, %.0f a second, %.0f s left, %d failed",
                                   seeds_done_, arguments_.seed_count, seeds_per_second,
                                   seconds_left, failures_by_seed_.size()));
  }

  double ElapsedSeconds() const {
    return std::chrono::duration<double>(std::chrono::steady_clock::now() - started_at_).count();
  }

  absl::Status PrintCoverage() const {
    if (arguments_.prints_coverage || seeds_done_ >= kMinSeedsForCoverageSummary) {
      std::printf("%s%s", coverage_report_.DescribeCoveragePoints().c_str(),
                  coverage_report_.DescribeStepsAndReplies(arguments_.prints_coverage).c_str());
    }
    if (arguments_.coverage_json_path.empty()) return absl::OkStatus();
    return coverage_report_.WriteJson(arguments_.coverage_json_path);
  }

  bool CheckCoverageComplete() const {
    if (!simulation::MustReachAllCoveragePoints(arguments_.settings, seeds_done_)) return true;
    if (coverage_report_.MissingCoveragePoints().empty()) return true;
    std::printf(
        "\n"
        "Nothing failed, but not every coverage point was reached, so bugs there would not have "
        "been "
        "found.\n");
    return false;
  }

  void PrintTotals(double seconds, int jobs) const {
    const double simulated_seconds = static_cast<double>(simulated_us_) / 1e6;
    std::printf(
        "%s",
        absl::StrFormat(
            "%d seeds and %d futures, %d failed, %d undecided, %d lost; %.0f simulated seconds in "
            "%.1f s: %.0f times real time, %d processes\n"
            "%d events, %d messages, %d elections, %d entries committed, %d faults\n"
            "%d operations: %d ok, %d failed, %d open\n"
            "checked: %d session reads (%d at followers, %d of them proved), %d linearizable "
            "reads, %d tokens (%d made-up ones sent)\n"
            "%d writes under clients' own ids, %d repetitions; %d fates, %d of them cancellations\n"
            "%d pages of scans, %d changes, %d expiries, %d answers with a bound on staleness, %d "
            "failed conditions\n"
            "played: %s\n",
            seeds_done_, futures_done_, failures_by_seed_.size(), totals_.undecided_runs,
            totals_.runs_without_quorum, simulated_seconds, seconds, simulated_seconds / seconds,
            jobs, totals_.event_count, totals_.message_count, totals_.election_count,
            totals_.committed_entries, totals_.injection_count, totals_.clients.invoked_calls,
            totals_.clients.ok_calls, totals_.clients.failed_calls,
            totals_.clients.indeterminate_calls, totals_.clients.session_reads,
            totals_.clients.follower_reads, totals_.clients.proved_reads,
            totals_.clients.linearizable_reads, totals_.clients.received_tokens,
            totals_.clients.forged_tokens, totals_.clients.writes_with_id,
            totals_.clients.write_retries, totals_.clients.fate_replies,
            totals_.clients.cancellations, totals_.clients.scan_pages,
            totals_.clients.received_changes, totals_.clients.expiries,
            totals_.clients.bounded_reads, totals_.clients.failed_conditions,
            simulation::FormatFaultCounts(totals_.fault_counts))
            .c_str());
    const simulation::ReplicaCounters& replicas = totals_.replicas;
    if (replicas.copy_loads > 0) {
      std::printf("%s",
                  Concat("replicas: ", replicas.local_replies, " answers from copies (",
                         replicas.lost_history_replies, " of a lost history), ",
                         replicas.forwarded_requests, " requests forwarded, ", replicas.copy_loads,
                         " copies loaded, ", replicas.copy_drops, " dropped\n")
                      .c_str());
    }
    if (arguments_.seed_count == 1) {
      std::printf("trace hash %016llx\n", static_cast<unsigned long long>(last_result_.trace_hash));
    }
  }

  // Writes a transcript of a run without a violation, if one was asked for.
  int WriteRequestedTranscript() const {
    if (arguments_.transcript_path.empty() && arguments_.report_path.empty()) return 0;
    return WriteTranscriptAndReport(arguments_.settings, "A run without a violation.",
                                    TranscriptPathOf(arguments_.settings.seed));
  }

  std::string TranscriptPathOf(uint64_t seed) const {
    return arguments_.transcript_path.empty() ? Concat("simulate-", seed, ".jsonl")
                                              : arguments_.transcript_path;
  }

  int MinimiseAndReport(uint64_t seed, const simulation::RunResult& result) const {
    Settings settings = arguments_.settings;
    settings.seed = seed;
    settings.reseeds = result.reseeds;
    std::printf("\nTo repeat it:\n  %s\n", simulation::RepeatCommand(settings).c_str());
    Progress::Emit("");
    std::printf("looking for a smaller run that fails in the same way …\n");
    std::fflush(stdout);
    const MinimisedRun minimised = simulation::Minimise(
        settings, result, arguments_.max_minimise_runs, simulation::RunIsolated);
    Progress::Hide();
    std::printf(
        "the smallest of %d runs has %lld simulated seconds, %zu of %llu faults, %zu of %u "
        "operations\n"
        "To repeat the smallest one:\n  %s\n",
        minimised.run_count, static_cast<long long>(minimised.settings.sim_seconds),
        simulation::CountRemaining(result.injection_count, minimised.settings.omitted_faults),
        static_cast<unsigned long long>(result.injection_count),
        simulation::CountRemaining(result.operation_count, minimised.settings.omitted_operations),
        result.operation_count, simulation::RepeatCommand(minimised.settings).c_str());
    WriteTranscriptAndReport(minimised.settings,
                             Concat(result.violation->check, ": ", result.violation->text),
                             TranscriptPathOf(seed));
    return kViolationExitCode;
  }

  int WriteTranscriptAndReport(const Settings& settings, const std::string& title,
                               const std::string& path) const {
    absl::Status status = simulation::WriteTranscript(settings, title, path);
    if (!status.ok()) return FailSimulate(kCannotRunExitCode, MessageOf(status));
    Progress::Hide();
    std::printf("a transcript of this run: %s\n", OneLine(path).c_str());
    if (arguments_.report_path.empty()) return 0;
    const absl::StatusOr<report::Run> run = report::ReadRun(path);
    status = run.ok() ? WritePage(*run, arguments_.report_path) : run.status();
    return status.ok() ? 0 : FailSimulate(kCannotRunExitCode, MessageOf(status));
  }

  const SimulateArguments& arguments_;
  const std::chrono::steady_clock::time_point started_at_ = std::chrono::steady_clock::now();
  simulation::CoverageReport coverage_report_;
  uint64_t seeds_done_ = 0;
  uint64_t futures_done_ = 0;  // runs that branched off these seeds
  int64_t simulated_us_ = 0;
  simulation::RunResult totals_;
  simulation::RunResult last_result_;
  std::map<uint64_t, simulation::RunResult> failures_by_seed_;
};

int SimulateSteadyLoad(const CLI::App& simulate, const SimulateArguments& arguments) {
  const std::set<std::string> allowed_flags = {"--steady", "--seed", "--seeds", "--jobs",
                                               "--keep-going"};
  for (const CLI::Option* option : simulate.parse_order()) {
    if (!allowed_flags.contains(option->get_name())) {
      return FailSimulate(kUsageExitCode,
                          Concat("--steady cannot be combined with ", option->get_name()));
    }
  }
  const absl::StatusOr<uint64_t> failure_count = simulation::steady::RunCampaign(
      {arguments.settings.seed, arguments.seed_count, JobsOf(arguments), arguments.keep_going});
  if (!failure_count.ok()) {
    return FailSimulate(kCannotRunExitCode, MessageOf(failure_count.status()));
  }
  return *failure_count == 0 ? 0 : kViolationExitCode;
}

int Simulate(SimulateArguments* arguments) {
  if (SharesStdout(arguments->transcript_path) && !arguments->report_path.empty()) {
    return FailSimulate(kUsageExitCode,
                        "--report reads the transcript, so --transcript must be a file");
  }
  for (const std::string& output : {arguments->transcript_path, arguments->report_path,
                                    arguments->history_path, arguments->coverage_json_path}) {
    ReserveStdoutFor(output);
  }
  Settings& settings = arguments->settings;
  absl::StatusOr<uint32_t> faults = simulation::ParseFaults(arguments->faults);
  if (!faults.ok()) {
    return FailSimulate(kUsageExitCode, Concat("--faults: ", MessageOf(faults.status())));
  }
  settings.fault_mask = *faults;
  if (arguments->workload == "registers") settings.workload = simulation::Workload::kRegisters;
  if (arguments->workload == "store") settings.workload = simulation::Workload::kStore;
  if (arguments->workload == "replicas") settings.workload = simulation::Workload::kReplicas;
  settings.checks_liveness = !arguments->no_liveness;
  auto without_faults = simulation::ParseRanges(arguments->without_faults);
  if (!without_faults.ok()) {
    return FailSimulate(kUsageExitCode,
                        Concat("--without-faults: ", MessageOf(without_faults.status())));
  }
  settings.omitted_faults = *without_faults;
  auto without_operations = simulation::ParseRanges(arguments->without_operations);
  if (!without_operations.ok()) {
    return FailSimulate(kUsageExitCode,
                        Concat("--without-operations: ", MessageOf(without_operations.status())));
  }
  settings.omitted_operations = *without_operations;
  auto reseeds = simulation::ParseReseeds(arguments->reseed);
  if (!reseeds.ok()) {
    return FailSimulate(kUsageExitCode, Concat("--reseed: ", MessageOf(reseeds.status())));
  }
  settings.reseeds = *reseeds;
  return Campaign(*arguments).Run();
}

void AddSimulationOptions(CLI::App* simulate, SimulateArguments* arguments) {
  Settings* settings = &arguments->settings;
  // CLI11 reads -1 as the largest number, after which there is no seed to run.
  simulate->add_option("--seed", settings->seed, "The first seed [1]")
      ->check(CLI::Range(uint64_t{0}, uint64_t{1} << 60));
  simulate
      ->add_option("--seeds", arguments->seed_count,
                   "How many seeds to run, beginning with --seed [1]")
      ->check(AtLeast(1));
  simulate->add_option("--sim-seconds", settings->sim_seconds, "Simulated time with faults [60]")
      ->check(CLI::Range(1, 1'000'000));
  simulate
      ->add_option("--nodes", settings->node_count, "How many nodes, 1 to 7 [drawn from the seed]")
      ->check(CLI::Range(0, 7));
  simulate->add_option("--faults", arguments->faults,
                       Concat("all, none, or some of: ", simulation::FaultNames(), " [all]"));
  simulate
      ->add_option("--workload", arguments->workload,
                   "registers; store, which adds versions, expiry, scans, changes and bounds on "
                   "staleness; or replicas, which also adds read replicas [drawn from the seed]")
      ->check(CLI::IsMember({"registers", "store", "replicas"}));
  simulate
      ->add_option("--operations-per-second", settings->operations_per_second,
                   "How many operations all clients together begin in a simulated second [100]")
      ->check(CLI::Range(1, 100'000));
  simulate
      ->add_option("--sessions", settings->session_count,
                   "How many client sessions [3 to 120, drawn from the seed]")
      ->check(CLI::Range(1, 100'000));
  simulate
      ->add_option("--operations", settings->max_operations,
                   "End the faults after this many operations instead of --sim-seconds")
      ->check(AtLeast(1));
  simulate
      ->add_option("--jobs", arguments->jobs, "How many processes to use [one for each processor]")
      ->check(AtLeast(1));
  simulate->add_flag("--steady", arguments->is_steady_load,
                     "Let the load go on after one short fault, and check that far nodes and "
                     "replicas serve their reads again. Takes only --seed, --seeds, --jobs and "
                     "--keep-going");
  simulate->add_flag_callback(
      "--serve-options", [settings] { settings->serve_options = true; },
      "In every seed, give the nodes the options of `serve` [in a third of the seeds]");
  simulate
      ->add_flag_callback(
          "--no-serve-options", [settings] { settings->serve_options = false; },
          "In every seed, choose the nodes' options at random")
      ->excludes("--serve-options");
  simulate->add_flag("--storm", settings->forces_storm,
                     "In every seed, let short faults follow each other closely");
  simulate->add_flag(
      "--no-liveness", arguments->no_liveness,
      "Stop when the faults end, and do not check that a healed majority serves clients again");
}

void AddOutputOptions(CLI::App* simulate, SimulateArguments* arguments) {
  simulate->add_flag("--keep-going", arguments->keep_going, "Continue after a seed has failed");
  simulate
      ->add_option("--minimise-runs", arguments->max_minimise_runs,
                   "How many runs to try in order to find a smaller one that fails like a failing "
                   "seed [300]")
      ->check(AtLeast(0));
  simulate
      ->add_option(
          "--transcript", arguments->transcript_path,
          "Write everything that happens to this file [for a failing seed: simulate-SEED.jsonl]")
      ->type_name("FILE");
  simulate
      ->add_option("--report", arguments->report_path,
                   "Draw the same run as a page for a browser, for example run.html")
      ->type_name("FILE");
  simulate
      ->add_option("--history", arguments->history_path,
                   "Write what the clients of the first seed saw to this file, for `check`")
      ->type_name("FILE");
  simulate
      ->add_option("--futures", arguments->futures_per_point,
                   "How often to continue from each rare situation with other random numbers [2]")
      ->check(CLI::Range(0, 100));
  simulate->add_option("--reseed", arguments->reseed,
                       "Use other random numbers from a moment on, as a failing run prints it: "
                       "MICROSECONDS:NUMBER,…");
  simulate->add_flag(
      "--reached", arguments->prints_coverage,
      "Print which situations were reached and which were not [from 100 seeds on, a summary]");
  simulate
      ->add_option("--reached-json", arguments->coverage_json_path,
                   "Write what --reached prints to this file, as one line of JSON")
      ->type_name("FILE");
  simulate->add_option("--without-faults", arguments->without_faults,
                       "Omit these of the seed's faults, by number: 3-7,9");
  simulate->add_option("--without-operations", arguments->without_operations,
                       "Omit these of the clients' operations");
}

}  // namespace

void AddSimulateCommand(CLI::App* app, int* exit_status) {
  auto arguments = std::make_shared<SimulateArguments>();
  CLI::App* simulate = app->add_subcommand(
      "simulate",
      "Simulate whole clusters with faults, deterministically, and check their guarantees");
  AddSimulationOptions(simulate, arguments.get());
  AddOutputOptions(simulate, arguments.get());
  simulate->callback([simulate, arguments, exit_status] {
    *exit_status = arguments->is_steady_load ? SimulateSteadyLoad(*simulate, *arguments)
                                             : Simulate(arguments.get());
  });
}

}  // namespace tidemark
