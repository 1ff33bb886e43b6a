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

using simulation::Batch;
using simulation::Minimised;
using simulation::SeedRun;
using simulation::Settings;

constexpr int kViolation = 1;
constexpr int kUsage = 2;
constexpr int kCannotRun = 3;
constexpr size_t kShown = 20;  // failing seeds that are printed one by one
// With fewer seeds, this is printed only on request, because they reach too little.
constexpr uint64_t kSeedsWithReached = 100;

struct SimulateArguments {
  Settings settings;
  uint64_t seeds = 1;
  std::string faults = "all";
  std::string workload;  // empty: drawn
  std::string without_faults;
  std::string without_operations;
  std::string reseed;
  int jobs = 0;
  int futures = 2;
  bool reached = false;
  std::string reached_json;  // empty: none
  int minimise_runs = 300;
  bool no_liveness = false;
  bool keep_going = false;
  bool steady = false;
  std::string history;     // empty: none
  std::string transcript;  // empty: simulate-<seed>.jsonl for a failing seed
  std::string report;      // empty: none
};

int FailSimulate(int status, std::string_view what) {
  transcript::ReportError("simulate", what);
  return status;
}

int JobsOf(const SimulateArguments& arguments) {
  const int jobs = arguments.jobs > 0 ? arguments.jobs : static_cast<int>(UsableProcessors());
  return static_cast<int>(std::min<uint64_t>(static_cast<uint64_t>(jobs), arguments.seeds));
}

class Campaign {
 public:
  explicit Campaign(const SimulateArguments& arguments) : arguments_(arguments) {}

  int Run() {
    Batch batch;
    batch.settings = arguments_.settings;
    batch.first_seed = arguments_.settings.seed;
    batch.seeds = arguments_.seeds;
    batch.jobs = JobsOf(arguments_);
    // A single seed does not show which coverage points are rare.
    batch.futures = batch.seeds > 1 ? arguments_.futures : 0;
    absl::Status status = simulation::RunBatch(batch, [this](const SeedRun& run) {
      Take(run);
      return failed_.empty() || arguments_.keep_going;
    });
    Progress::Hide();
    if (!status.ok()) return FailSimulate(kCannotRun, MessageOf(status));
    const double seconds = Seconds();
    PrintSums(seconds, batch.jobs);
    status = PrintCoverage();
    if (!status.ok()) return FailSimulate(kCannotRun, MessageOf(status));
    if (!arguments_.history.empty()) {
      status = simulation::WriteHistory(arguments_.settings, arguments_.history);
      if (!status.ok()) return FailSimulate(kCannotRun, MessageOf(status));
      Progress::Hide();
      std::printf("the history of the clients in the first seed: %s\n",
                  OneLine(arguments_.history).c_str());
    }
    if (failed_.empty() && !ReachedEnough()) return kViolation;
    if (failed_.empty()) return WriteWanted();
    return Explain(failed_.begin()->first, failed_.begin()->second);
  }

 private:
  void Take(const SeedRun& run) {
    ++(run.is_future ? futures_ : done_);
    coverage_report_.Take(run.result.reached, run.is_future);
    ended_us_ += simulation::SimulatedUs(run);
    simulation::AddCounts(run.result, &sums_);
    if (arguments_.seeds == 1) last_ = run.result;
    const bool is_new = run.result.violation && failed_.emplace(run.seed, run.result).second;
    if (is_new && failed_.size() <= kShown) {
      Progress::Hide();
      std::printf("seed %llu%s: %s: %s\n", static_cast<unsigned long long>(run.seed),
                  run.is_future ? ", in a future" : "", run.result.violation->check.c_str(),
                  ManyLines(run.result.violation->text).c_str());
      std::fflush(stdout);
    }
    const double rate = static_cast<double>(done_) / std::max(Seconds(), 1e-3);
    const double left = static_cast<double>(arguments_.seeds - done_) / std::max(rate, 1e-3);
    Progress::Emit(absl::StrFormat("%d of %d seeds, %.0f a second, %.0f s left, %d failed", done_,
                                   arguments_.seeds, rate, left, failed_.size()));
  }

  double Seconds() const {
    return std::chrono::duration<double>(std::chrono::steady_clock::now() - began_).count();
  }

  absl::Status PrintCoverage() const {
    if (arguments_.reached || done_ >= kSeedsWithReached) {
      std::printf("%s%s", coverage_report_.DescribeCoveragePoints().c_str(),
                  coverage_report_.DescribeRest(arguments_.reached).c_str());
    }
    if (arguments_.reached_json.empty()) return absl::OkStatus();
    return coverage_report_.WriteJson(arguments_.reached_json);
  }

  bool ReachedEnough() const {
    if (!simulation::MustReachAll(arguments_.settings, done_)) return true;
    if (coverage_report_.MissingCoveragePoints().empty()) return true;
    std::printf(
        "\n"
        "Nothing failed, but not every coverage point was reached, so bugs there would not have "
        "been "
        "found.\n");
    return false;
  }

  void PrintSums(double seconds, int jobs) const {
    const double simulated = static_cast<double>(ended_us_) / 1e6;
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
            done_, futures_, failed_.size(), sums_.undecided, sums_.lost, simulated, seconds,
            simulated / seconds, jobs, sums_.events, sums_.messages, sums_.elections,
            sums_.committed, sums_.faults, sums_.clients.invoked, sums_.clients.ok,
            sums_.clients.failed, sums_.clients.indeterminate, sums_.clients.session_reads,
            sums_.clients.follower_reads, sums_.clients.proved_reads,
            sums_.clients.linearizable_reads, sums_.clients.tokens, sums_.clients.forged,
            sums_.clients.once_writes, sums_.clients.repetitions, sums_.clients.fates,
            sums_.clients.cancellations, sums_.clients.pages, sums_.clients.changes,
            sums_.clients.expiries, sums_.clients.bounded, sums_.clients.mismatches,
            simulation::PlayedText(sums_.played))
            .c_str());
    const simulation::ReplicaCounters& replicas = sums_.replicas;
    if (replicas.loads > 0) {
      std::printf("%s",
                  Concat("replicas: ", replicas.local, " answers from copies (", replicas.lost,
                         " of a lost history), ", replicas.forwarded, " requests forwarded, ",
                         replicas.loads, " copies loaded, ", replicas.drops, " dropped\n")
                      .c_str());
    }
    if (arguments_.seeds == 1) {
      std::printf("trace hash %016llx\n", static_cast<unsigned long long>(last_.trace_hash));
    }
  }

  // Writes a transcript of a run without a violation, if one was asked for.
  int WriteWanted() const {
    if (arguments_.transcript.empty() && arguments_.report.empty()) return 0;
    return Write(arguments_.settings, "A run without a violation.",
                 TranscriptOf(arguments_.settings.seed));
  }

  std::string TranscriptOf(uint64_t seed) const {
    return arguments_.transcript.empty() ? Concat("simulate-", seed, ".jsonl")
                                         : arguments_.transcript;
  }

  int Explain(uint64_t seed, const simulation::Result& result) const {
    Settings settings = arguments_.settings;
    settings.seed = seed;
    settings.reseeds = result.reseeds;
    std::printf("\nTo repeat it:\n  %s\n", simulation::RepeatCommand(settings).c_str());
    Progress::Emit("");
    std::printf("looking for a smaller run that fails in the same way …\n");
    std::fflush(stdout);
    const Minimised small =
        simulation::Minimise(settings, result, arguments_.minimise_runs, simulation::RunIsolated);
    Progress::Hide();
    std::printf(
        "the smallest of %d runs has %lld simulated seconds, %zu of %llu faults, %zu of %u "
        "operations\n"
        "To repeat the smallest one:\n  %s\n",
        small.runs, static_cast<long long>(small.settings.sim_seconds),
        simulation::CountLeft(result.faults, small.settings.without_faults),
        static_cast<unsigned long long>(result.faults),
        simulation::CountLeft(result.operations, small.settings.without_operations),
        result.operations, simulation::RepeatCommand(small.settings).c_str());
    Write(small.settings, Concat(result.violation->check, ": ", result.violation->text),
          TranscriptOf(seed));
    return kViolation;
  }

  int Write(const Settings& settings, const std::string& title, const std::string& path) const {
    absl::Status status = simulation::WriteTranscript(settings, title, path);
    if (!status.ok()) return FailSimulate(kCannotRun, MessageOf(status));
    Progress::Hide();
    std::printf("a transcript of this run: %s\n", OneLine(path).c_str());
    if (arguments_.report.empty()) return 0;
    const absl::StatusOr<report::Run> run = report::ReadRun(path);
    status = run.ok() ? WritePage(*run, arguments_.report) : run.status();
    return status.ok() ? 0 : FailSimulate(kCannotRun, MessageOf(status));
  }

  const SimulateArguments& arguments_;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  simulation::CoverageReport coverage_report_;
  uint64_t done_ = 0;     // seeds
  uint64_t futures_ = 0;  // runs that branched off these seeds
  int64_t ended_us_ = 0;
  simulation::Result sums_;
  simulation::Result last_;
  std::map<uint64_t, simulation::Result> failed_;
};

int SimulateSteadyLoad(const CLI::App& simulate, const SimulateArguments& arguments) {
  const std::set<std::string> allowed = {"--steady", "--seed", "--seeds", "--jobs", "--keep-going"};
  for (const CLI::Option* option : simulate.parse_order()) {
    if (!allowed.contains(option->get_name()))
      return FailSimulate(kUsage, Concat("--steady cannot be combined with ", option->get_name()));
  }
  const absl::StatusOr<uint64_t> failed = simulation::steady::RunCampaign(
      {arguments.settings.seed, arguments.seeds, JobsOf(arguments), arguments.keep_going});
  if (!failed.ok()) return FailSimulate(kCannotRun, MessageOf(failed.status()));
  return *failed == 0 ? 0 : kViolation;
}

int Simulate(SimulateArguments* arguments) {
  if (SharesStdout(arguments->transcript) && !arguments->report.empty()) {
    return FailSimulate(kUsage, "--report reads the transcript, so --transcript must be a file");
  }
  for (const std::string& output :
       {arguments->transcript, arguments->report, arguments->history, arguments->reached_json}) {
    ReserveStdoutFor(output);
  }
  Settings& settings = arguments->settings;
  absl::StatusOr<uint32_t> faults = simulation::ParseFaults(arguments->faults);
  if (!faults.ok()) return FailSimulate(kUsage, Concat("--faults: ", MessageOf(faults.status())));
  settings.faults = *faults;
  if (arguments->workload == "registers") settings.workload = simulation::Workload::kRegisters;
  if (arguments->workload == "store") settings.workload = simulation::Workload::kStore;
  if (arguments->workload == "replicas") settings.workload = simulation::Workload::kReplicas;
  settings.liveness = !arguments->no_liveness;
  auto without_faults = simulation::ParseRanges(arguments->without_faults);
  if (!without_faults.ok()) {
    return FailSimulate(kUsage, Concat("--without-faults: ", MessageOf(without_faults.status())));
  }
  settings.without_faults = *without_faults;
  auto without_operations = simulation::ParseRanges(arguments->without_operations);
  if (!without_operations.ok()) {
    return FailSimulate(kUsage,
                        Concat("--without-operations: ", MessageOf(without_operations.status())));
  }
  settings.without_operations = *without_operations;
  auto reseeds = simulation::ParseReseeds(arguments->reseed);
  if (!reseeds.ok()) return FailSimulate(kUsage, Concat("--reseed: ", MessageOf(reseeds.status())));
  settings.reseeds = *reseeds;
  return Campaign(*arguments).Run();
}

void AddWhatIsSimulated(CLI::App* simulate, SimulateArguments* arguments) {
  Settings* settings = &arguments->settings;
  // CLI11 reads -1 as the largest number, after which there is no seed to run.
  simulate->add_option("--seed", settings->seed, "The first seed [1]")
      ->check(CLI::Range(uint64_t{0}, uint64_t{1} << 60));
  simulate
      ->add_option("--seeds", arguments->seeds, "How many seeds to run, beginning with --seed [1]")
      ->check(AtLeast(1));
  simulate->add_option("--sim-seconds", settings->sim_seconds, "Simulated time with faults [60]")
      ->check(CLI::Range(1, 1'000'000));
  simulate->add_option("--nodes", settings->nodes, "How many nodes, 1 to 7 [drawn from the seed]")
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
      ->add_option("--sessions", settings->sessions,
                   "How many client sessions [3 to 120, drawn from the seed]")
      ->check(CLI::Range(1, 100'000));
  simulate
      ->add_option("--operations", settings->operations,
                   "End the faults after this many operations instead of --sim-seconds")
      ->check(AtLeast(1));
  simulate
      ->add_option("--jobs", arguments->jobs, "How many processes to use [one for each processor]")
      ->check(AtLeast(1));
  simulate->add_flag("--steady", arguments->steady,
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
  simulate->add_flag("--storm", settings->storm,
                     "In every seed, let short faults follow each other closely");
  simulate->add_flag(
      "--no-liveness", arguments->no_liveness,
      "Stop when the faults end, and do not check that a healed majority serves clients again");
}

void AddWhatIsWritten(CLI::App* simulate, SimulateArguments* arguments) {
  simulate->add_flag("--keep-going", arguments->keep_going, "Continue after a seed has failed");
  simulate
      ->add_option("--minimise-runs", arguments->minimise_runs,
                   "How many runs to try in order to find a smaller one that fails like a failing "
                   "seed [300]")
      ->check(AtLeast(0));
  simulate
      ->add_option(
          "--transcript", arguments->transcript,
          "Write everything that happens to this file [for a failing seed: simulate-SEED.jsonl]")
      ->type_name("FILE");
  simulate
      ->add_option("--report", arguments->report,
                   "Draw the same run as a page for a browser, for example run.html")
      ->type_name("FILE");
  simulate
      ->add_option("--history", arguments->history,
                   "Write what the clients of the first seed saw to this file, for `check`")
      ->type_name("FILE");
  simulate
      ->add_option("--futures", arguments->futures,
                   "How often to continue from each rare situation with other random numbers [2]")
      ->check(CLI::Range(0, 100));
  simulate->add_option("--reseed", arguments->reseed,
                       "Use other random numbers from a moment on, as a failing run prints it: "
                       "MICROSECONDS:NUMBER,…");
  simulate->add_flag(
      "--reached", arguments->reached,
      "Print which situations were reached and which were not [from 100 seeds on, a summary]");
  simulate
      ->add_option("--reached-json", arguments->reached_json,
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
  AddWhatIsSimulated(simulate, arguments.get());
  AddWhatIsWritten(simulate, arguments.get());
  simulate->callback([simulate, arguments, exit_status] {
    *exit_status =
        arguments->steady ? SimulateSteadyLoad(*simulate, *arguments) : Simulate(arguments.get());
  });
}

}  // namespace tidemark
