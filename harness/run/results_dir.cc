#include "harness/run/results_dir.h"

#include <cstdio>
#include <filesystem>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "cluster/node_command.h"
#include "cluster/world.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/process/workspace_path.h"
#include "common/text/atomic_file.h"
#include "common/text/one_line.h"
#include "common/text/shell_word.h"
#include "harness/check/formats/jsonl.h"
#include "harness/report/page.h"
#include "harness/run/report_run.h"
#include "harness/transcript/files.h"
#include "harness/transcript/terminal.h"

namespace tidemark::run {
namespace {

namespace fs = std::filesystem;

std::string ResultPath(const RunOptions& options, Workload workload, std::string_view suffix) {
  return fs::path(options.results_dir) / Concat(NameOf(workload), suffix);
}

std::vector<std::string> InputFilesOf(const RunOptions& options) {
  std::vector<std::string> inputs = options.node_command;
  for (const std::string& path : options.scenario_files) inputs.push_back(WorkspacePath(path));
  return inputs;
}

// Returns the path for the generated regression test, avoiding an earlier one that is an input of
// this run.
std::string RegressionTestPath(const RunOptions& options) {
  std::string path = fs::path(options.results_dir) / "failure.jsonl";
  for (int number = 2; !transcript::CheckNoInputOverwritten(path, InputFilesOf(options)).ok();
       ++number) {
    path = fs::path(options.results_dir) / Concat("failure-", number, ".jsonl");
  }
  return path;
}

void PrintRow(const char* label, const std::string& text) {
  std::printf("  %-15s %s\n", label, OneLine(text).c_str());
  std::fflush(stdout);
}

bool WriteOrPrintError(const std::string& path, const std::string& text) {
  const absl::Status write_status = WriteFileAtomically(path, text);
  if (!write_status.ok()) transcript::ReportError("run", MessageOf(write_status));
  return write_status.ok();
}

// Copies a file or folder. Returns false if there is nothing to copy or the copy fails.
bool CopyResult(const fs::path& from, const std::string& to) {
  using Copy = fs::copy_options;
  std::error_code error;
  if (!fs::exists(from, error) || (fs::is_directory(from, error) && fs::is_empty(from, error))) {
    return false;
  }
  fs::copy(from, to, Copy::recursive | Copy::copy_symlinks | Copy::overwrite_existing, error);
  if (error) transcript::ReportError("run", Concat("cannot write ", to, ": ", error.message()));
  return !error;
}

struct OldResults {
  std::vector<std::string> files;
  std::vector<std::string> folders;
};

OldResults FindOldResults(const RunOptions& options) {
  std::error_code error;
  std::vector<std::string> files, folders;
  // With --only, keep the regression test: a user who reruns the failed scenario after a fix still
  // wants it.
  if (options.only_scenarios.empty()) files.push_back(RegressionTestPath(options));
  for (const Workload workload : {Workload::kRyw, Workload::kLinKv}) {
    files.push_back(ResultPath(options, workload, ".history"));
    files.push_back(ResultPath(options, workload, ".html"));
    folders.push_back(ResultPath(options, workload, "-files"));
    const auto log_of = [&](int node) {
      return ResultPath(options, workload, Concat("-n", node, ".log"));
    };
    for (int node = 1; fs::exists(log_of(node), error); ++node) files.push_back(log_of(node));
  }
  return {std::move(files), std::move(folders)};
}

}  // namespace

absl::Status CheckNoInputOverwritten(const RunOptions& options) {
  const auto [files, folders] = FindOldResults(options);
  const std::vector<std::string> inputs = InputFilesOf(options);
  absl::Status status = transcript::CheckReportPath(options.junit_path, inputs);
  for (const std::string& file : files) {
    status.Update(transcript::CheckNoInputOverwritten(file, inputs));
  }
  for (const std::string& folder : folders) {
    status.Update(transcript::CheckNoInputOverwritten(folder, inputs));
  }
  return status;
}

void RemoveOldResults(const RunOptions& options) {
  const auto [files, folders] = FindOldResults(options);
  std::error_code error;
  for (const std::string& file : files) fs::remove(file, error);
  for (const std::string& folder : folders) fs::remove_all(folder, error);
}

void PrintFailedScenario(const RunOptions& options, Workload workload, const Scenario& scenario) {
  PrintRow("the scenario:", Concat(scenario.title, ". To play it alone:"));
  const RunOptions defaults;
  std::string command = Concat(HarnessCommand(), " run ", scenario.rerun_arguments);
  // Keep -w if it was given, because it changes the type of lin-kv's keys.
  if (!options.workloads.empty()) ConcatTo(&command, " -w ", NameOf(workload));
  if (options.node_count != defaults.node_count) {
    ConcatTo(&command, " --nodes ", options.node_count);
  }
  for (const auto& [flag, duration] : {std::pair(" --hold ", &RunOptions::hold_duration),
                                       std::pair(" --latency ", &RunOptions::latency),
                                       std::pair(" --init-seconds ", &RunOptions::init_timeout)}) {
    if (options.*duration != defaults.*duration) {
      ConcatTo(&command, flag, (options.*duration).ToMillis(), "ms");
    }
  }
  if (options.results_dir != kDefaultResultsDir) {
    ConcatTo(&command, " --store ", ShellPath(options.results_dir));
  }
  std::printf("    %s --bin %s\n", command.c_str(),
              ShellWord(JoinCommandLine(options.node_command)).c_str());
}

void SaveOutcome(const RunOptions& options, const ClusterOutcome& outcome,
                 const WorkloadVerdict& verdict) {
  const workload::TrialResult& result = outcome.trial_result;
  const auto result_path = [&](std::string_view suffix) {
    return ResultPath(options, result.workload, suffix);
  };
  bool has_logs = false;
  for (const std::string& node : result.node_names) {
    has_logs |= CopyResult(fs::path(outcome.scratch_dir) / (node + ".stderr"),
                           result_path(Concat("-", node, ".log")));
  }
  std::vector<std::string> other_files;
  if (has_logs) other_files.push_back(result_path("-n*.log") + " (stderr)");
  if (!result.calls.empty()) {
    std::string history;
    check::AppendJsonl(result.history, &history);
    if (WriteOrPrintError(result_path(".history"), history)) {
      other_files.push_back(result_path(".history"));
    }
    report::Run report_run = ToReportRun(result, verdict);
    report_run.source = Concat("harness run --seed ", options.seed);
    if (WriteOrPrintError(result_path(".html"), report::RenderPage(report_run))) {
      PrintRow("the page:", Concat(result_path(".html"), " (seed ", options.seed, ")"));
    }
  }
  if (CopyResult(cluster::WorkFolder(outcome.scratch_dir), result_path("-files"))) {
    other_files.push_back(result_path("-files"));
  }
  if (!other_files.empty()) PrintRow("the files:", absl::StrJoin(other_files, ", "));
}

void SaveRegressionTest(const RunOptions& options, const std::optional<RegressionTest>& test,
                        bool nodes_share_files) {
  if (!test) return PrintRow("the test:", "none, because no short transcript that fails was found");
  if (!WriteOrPrintError(RegressionTestPath(options), test->text)) return;
  PrintRow("the test:", Concat(RegressionTestPath(options), " failed in ", test->failure_count,
                               " of ", test->replay_count, " replays. To replay it:"));
  const bool has_long_timeout = options.ElectionTimeout() > RunOptions().ElectionTimeout();
  // Suggest ten replays, because with random timers a failing transcript may pass once. Run them
  // one at a time, because nodes may use fixed ports. If clusters share files, suggest one replay,
  // since a second would find the first one's data.
  const char* const repeat_flags = nodes_share_files ? "" : "--repeat 10 --jobs 1 ";
  const std::string command = Concat(
      HarnessCommand(), " replay --clock real ",
      has_long_timeout ? Concat("--timeout-ms ", options.ElectionTimeout().ToMillis() / 3, " ")
                       : "",
      "--node ", ShellWord(JoinCommandLine(options.node_command)), " ", repeat_flags,
      ShellPath(RegressionTestPath(options)));
  std::printf("    %s\n", command.c_str());
}

}  // namespace tidemark::run
