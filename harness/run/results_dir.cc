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

std::string PathOf(const Options& options, Workload workload, std::string_view ending) {
  return fs::path(options.store) / Concat(NameOf(workload), ending);
}

std::vector<std::string> InputsOf(const Options& options) {
  std::vector<std::string> inputs = options.command;
  for (const std::string& path : options.scenario_files) inputs.push_back(WorkspacePath(path));
  return inputs;
}

// Returns the path for the generated regression test, avoiding an earlier one that is an input of
// this run.
std::string TestPath(const Options& options) {
  std::string path = fs::path(options.store) / "failure.jsonl";
  for (int number = 2; !transcript::CheckSparesInputs(path, InputsOf(options)).ok(); ++number)
    path = fs::path(options.store) / Concat("failure-", number, ".jsonl");
  return path;
}

void PrintRow(const char* label, const std::string& text) {
  std::printf("  %-15s %s\n", label, OneLine(text).c_str());
  std::fflush(stdout);
}

bool Save(const std::string& path, const std::string& text) {
  const absl::Status written = WriteFileAtomically(path, text);
  if (!written.ok()) transcript::ReportError("run", MessageOf(written));
  return written.ok();
}

// Copies a file or folder. Returns false if there is nothing to copy or the copy fails.
bool CopyResult(const fs::path& from, const std::string& to) {
  using Copy = fs::copy_options;
  std::error_code error;
  if (!fs::exists(from, error) || (fs::is_directory(from, error) && fs::is_empty(from, error)))
    return false;
  fs::copy(from, to, Copy::recursive | Copy::copy_symlinks | Copy::overwrite_existing, error);
  if (error) transcript::ReportError("run", Concat("cannot write ", to, ": ", error.message()));
  return !error;
}

struct OldResults {
  std::vector<std::string> files;
  std::vector<std::string> folders;
};

OldResults FindOldResults(const Options& options) {
  std::error_code error;
  std::vector<std::string> files, folders;
  // With --only, keep the regression test: a user who reruns the failed scenario after a fix still
  // wants it.
  if (options.only.empty()) files.push_back(TestPath(options));
  for (const Workload workload : {Workload::kRyw, Workload::kLinKv}) {
    files.push_back(PathOf(options, workload, ".history"));
    files.push_back(PathOf(options, workload, ".html"));
    folders.push_back(PathOf(options, workload, "-files"));
    const auto log_of = [&](int node) {
      return PathOf(options, workload, Concat("-n", node, ".log"));
    };
    for (int node = 1; fs::exists(log_of(node), error); ++node) files.push_back(log_of(node));
  }
  return {std::move(files), std::move(folders)};
}

}  // namespace

absl::Status CheckOutputsSpareInputs(const Options& options) {
  const auto [files, folders] = FindOldResults(options);
  const std::vector<std::string> inputs = InputsOf(options);
  absl::Status spared = transcript::CheckReportPath(options.junit, inputs);
  for (const std::string& file : files) spared.Update(transcript::CheckSparesInputs(file, inputs));
  for (const std::string& folder : folders)
    spared.Update(transcript::CheckSparesInputs(folder, inputs));
  return spared;
}

void RemoveOldResults(const Options& options) {
  const auto [files, folders] = FindOldResults(options);
  std::error_code error;
  for (const std::string& file : files) fs::remove(file, error);
  for (const std::string& folder : folders) fs::remove_all(folder, error);
}

void PrintFailedScenario(const Options& options, Workload workload, const Scenario& scenario) {
  PrintRow("the scenario:", Concat(scenario.title, ". To play it alone:"));
  const Options usual;
  std::string command = Concat(HarnessCommand(), " run ", scenario.arguments);
  // Keep -w if it was given, because it changes the type of lin-kv's keys.
  if (!options.workloads.empty()) ConcatTo(&command, " -w ", NameOf(workload));
  if (options.nodes != usual.nodes) ConcatTo(&command, " --nodes ", options.nodes);
  for (const auto& [flag, span] :
       {std::pair(" --hold ", &Options::hold), std::pair(" --latency ", &Options::latency),
        std::pair(" --init-seconds ", &Options::init_limit)}) {
    if (options.*span != usual.*span) ConcatTo(&command, flag, (options.*span).ToMillis(), "ms");
  }
  if (options.store != kDefaultStore) ConcatTo(&command, " --store ", ShellPath(options.store));
  std::printf("    %s --bin %s\n", command.c_str(), ShellWord(AsOneWord(options.command)).c_str());
}

void SaveOutcome(const Options& options, const Outcome& outcome, const Verdict& verdict) {
  const workload::Result& result = outcome.result;
  const auto path = [&](std::string_view ending) {
    return PathOf(options, result.workload, ending);
  };
  bool has_logs = false;
  for (const std::string& node : result.names) {
    has_logs |=
        CopyResult(fs::path(outcome.scratch) / (node + ".stderr"), path(Concat("-", node, ".log")));
  }
  std::vector<std::string> others;
  if (has_logs) others.push_back(path("-n*.log") + " (stderr)");
  if (!result.calls.empty()) {
    std::string history;
    check::AppendJsonl(result.history, &history);
    if (Save(path(".history"), history)) others.push_back(path(".history"));
    report::Run picture = PictureOf(result, verdict);
    picture.source = Concat("harness run --seed ", options.seed);
    if (Save(path(".html"), report::Page(picture)))
      PrintRow("the page:", Concat(path(".html"), " (seed ", options.seed, ")"));
  }
  if (CopyResult(cluster::WorkFolder(outcome.scratch), path("-files")))
    others.push_back(path("-files"));
  if (!others.empty()) PrintRow("the files:", absl::StrJoin(others, ", "));
}

void SaveRegressionTest(const Options& options, const std::optional<RegressionTest>& test,
                        bool nodes_share_files) {
  if (!test) return PrintRow("the test:", "none, because no short transcript that fails was found");
  if (!Save(TestPath(options), test->text)) return;
  PrintRow("the test:", Concat(TestPath(options), " failed in ", test->failures, " of ",
                               test->replays, " replays. To replay it:"));
  const bool slow = options.ElectionLimit() > Options().ElectionLimit();
  // Suggest ten replays, because with random timers a failing transcript may pass once. Run them
  // one at a time, because nodes may use fixed ports. If clusters share files, suggest one replay,
  // since a second would find the first one's data.
  const char* const repeat = nodes_share_files ? "" : "--repeat 10 --jobs 1 ";
  const std::string command = Concat(
      HarnessCommand(), " replay --clock real ",
      slow ? Concat("--timeout-ms ", options.ElectionLimit().ToMillis() / 3, " ") : "", "--node ",
      ShellWord(AsOneWord(options.command)), " ", repeat, ShellPath(TestPath(options)));
  std::printf("    %s\n", command.c_str());
}

}  // namespace tidemark::run
