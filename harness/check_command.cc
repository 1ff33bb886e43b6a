#include "harness/check_command.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/process/counts.h"
#include "common/process/progress.h"
#include "common/process/workspace_path.h"
#include "common/text/one_line.h"
#include "common/text/streams.h"
#include "common/text/text_file.h"
#include "harness/check/describe.h"
#include "harness/check/formats/files.h"
#include "harness/check/report.h"
#include "harness/check/unchecked.h"
#include "harness/report/read_history.h"
#include "harness/report/run.h"
#include "harness/report/text.h"
#include "harness/report_command.h"
#include "harness/transcript/files.h"
#include "harness/transcript/script/script.h"
#include "harness/transcript/terminal.h"

namespace tidemark {
namespace {

// From best to worst; the numbers are the program's exit status.
enum class CheckVerdict : int { kPassed = 0, kViolated = 1, kUnreadable = 2 };

constexpr std::string_view kCheckNames[] = {"indexes", "values",   "lists",     "witness",
                                            "search",  "versions", "exhaustive"};

constexpr std::string_view kGuaranteesOfCarriedReads[] = {
    "monotonic reads", "monotonic writes", "writes-follow-reads", "session guarantees"};

constexpr size_t kMaxDrawnOperations = 12;  // per violation

struct CheckArguments {
  std::vector<std::string> paths;
  std::string report_path;               // the path of the HTML report; empty: write none
  std::vector<std::string> check_names;  // the names of the checks to run; empty: all
  uint64_t max_search_steps = check::CheckOptions().max_search_steps;
};

check::CheckOptions ToCheckOptions(const CheckArguments& arguments) {
  check::CheckOptions options;
  options.max_search_steps = arguments.max_search_steps;
  bool* const enabled_flags[] = {&options.check_indexes,      &options.check_values,
                                 &options.check_lists,        &options.check_witness,
                                 &options.search_for_order,   &options.check_versions,
                                 &options.search_exhaustively};
  for (size_t i = 0; i < std::size(kCheckNames); ++i) {
    const auto& requested_checks = arguments.check_names;
    *enabled_flags[i] =
        requested_checks.empty() || std::ranges::contains(requested_checks, kCheckNames[i]);
  }
  return options;
}

// Returns a line per operation type in the history, such as "read: 12 ok, 1 failed".
std::string FormatOperationCounts(const check::History& history) {
  size_t counts[check::kFunctionCount][3] = {};
  for (const check::Operation& op : history.operations()) {
    ++counts[static_cast<size_t>(op.function)][static_cast<size_t>(op.outcome)];
  }
  std::string text;
  for (size_t function_index = 0; function_index < check::kFunctionCount; ++function_index) {
    std::string line;
    for (size_t outcome_index = 0; outcome_index < 3; ++outcome_index) {
      if (counts[function_index][outcome_index] == 0) continue;
      ConcatTo(&line, line.empty() ? "" : ", ", counts[function_index][outcome_index], " ",
               check::OutcomeName(static_cast<check::Outcome>(outcome_index)));
    }
    if (line.empty()) continue;
    ConcatTo(&text, "    ", check::FunctionName(static_cast<check::Function>(function_index)), ": ",
             line, "\n");
  }
  return text;
}

// Lists the history's non-client processes, each with its number of unchecked events.
std::string FormatIgnoredProcesses(const check::History& history) {
  std::string text;
  for (const auto& [process, events] : history.skipped_event_counts()) {
    ConcatTo(&text, "    left out: ", events, events == 1 ? " event" : " events", " of process ",
             OneLine(process), process == ":nemesis" ? "\n" : ", which is not a whole number\n");
  }
  return text;
}

std::string FormatChecksRun(const std::vector<std::string_view>& checks_run) {
  std::string text = "    checked:";
  for (std::string_view name : checks_run) ConcatTo(&text, " ", name);
  return text +
         (checks_run.empty() ? " nothing, because none of the requested checks applies\n" : "\n");
}

// Prints the violations, each with its operations and what happened at the same time.
// An operation that breaks several guarantees is explained for the first one only.
void PrintViolations(const std::vector<check::Violation>& violations, const report::Run& run) {
  std::set<size_t> explained_operations;
  for (size_t i = 0; i < violations.size(); ++i) {
    const report::Problem& problem = run.problems[i];
    const std::vector<size_t>& offenders = violations[i].offenders;
    if (problem.check != "unknown" && offenders.size() == 1 &&
        !explained_operations.insert(offenders[0]).second) {
      std::printf("  %s: also broken by #%zu\n", problem.check.c_str(), offenders[0]);
      continue;
    }
    const std::string bars = report::RenderOperationBars(
        run, report::FindRelatedOperations(run, problem, kMaxDrawnOperations));
    std::printf("  %s: %s\n%s", problem.check.c_str(), ManyLines(violations[i].text).c_str(),
                bars.c_str());
  }
  if (std::ranges::find_first_of(violations, kGuaranteesOfCarriedReads, {},
                                 &check::Violation::check) != violations.end()) {
    std::puts(
        "  If your client remembers only the indexes of its writes, it can expect only "
        "read-your-writes.\n  In JSON Lines, log the reads of such a client with \"carried\": "
        "false.");
  }
}

bool IsTranscript(const std::string& path) {
  std::error_code error;
  if (!std::filesystem::is_regular_file(path, error)) return false;  // a pipe can be read only once
  const absl::StatusOr<std::string> text = ReadTextFile(path);
  return text.ok() && text->contains('{') && transcript::ParseScript(*text).ok();
}

CheckVerdict CheckFile(const std::string& path, const check::CheckOptions& options,
                       const std::string& report_path) {
  bool has_times = false;
  const absl::StatusOr<check::History> history = check::ReadHistory(path, &has_times);
  if (!history.ok()) {
    transcript::ReportError("check", MessageOf(history.status()));
    if (IsTranscript(path)) {
      transcript::ReportError("check",
                              "this command reads histories. For a transcript, use replay");
    }
    return CheckVerdict::kUnreadable;
  }
  std::vector<std::string_view> checks_run;
  const auto started_at = std::chrono::steady_clock::now();
  std::vector<check::Violation> violations =
      check::RemoveDuplicates(CheckHistory(*history, options, &checks_run));
  if (violations.empty()) violations = check::FindUnchecked(*history, checks_run);
  const std::chrono::duration<double, std::milli> elapsed =
      std::chrono::steady_clock::now() - started_at;
  Progress::Hide();
  std::printf("%s  %s  %zu operations, %.0f ms\n%s%s%s", violations.empty() ? "ok    " : "FAILED",
              OneLine(path).c_str(), history->operations().size(), elapsed.count(),
              FormatOperationCounts(*history).c_str(), FormatIgnoredProcesses(*history).c_str(),
              FormatChecksRun(checks_run).c_str());
  if (!violations.empty()) {
    report::Run run = report::FromHistory(*history, violations, has_times);
    run.source = path;
    PrintViolations(violations, run);
    const absl::Status write_status =
        report_path.empty() ? absl::OkStatus() : WritePage(run, report_path);
    if (!write_status.ok()) transcript::ReportError("check", MessageOf(write_status));
  }
  std::fflush(stdout);
  return violations.empty() ? CheckVerdict::kPassed : CheckVerdict::kViolated;
}

int RunCheckCommand(const CheckArguments& arguments) {
  ReserveStdoutFor(arguments.report_path);
  for (const std::string& path : arguments.paths) {
    const absl::Status status =
        transcript::CheckReportPath(arguments.report_path, {WorkspacePath(path)});
    if (status.ok()) continue;
    transcript::ReportError("check", MessageOf(status));
    return static_cast<int>(CheckVerdict::kUnreadable);
  }
  CheckVerdict worst_verdict = CheckVerdict::kPassed;
  bool has_written_report = false;
  for (const std::string& path : arguments.paths) {
    const CheckVerdict verdict = CheckFile(WorkspacePath(path), ToCheckOptions(arguments),
                                           has_written_report ? "" : arguments.report_path);
    has_written_report |= verdict == CheckVerdict::kViolated;
    worst_verdict = std::max(worst_verdict, verdict);
  }
  return static_cast<int>(worst_verdict);
}

}  // namespace

void AddCheckCommand(CLI::App* app, int* exit_status) {
  auto arguments = std::make_shared<CheckArguments>();
  CLI::App* check = app->add_subcommand(
      "check", "Check histories, which record what clients asked and what they were answered");
  check
      ->add_option("path", arguments->paths,
                   "Histories: EDN of Jepsen, Maelstrom or Knossos, JSON Lines, or one JSON array")
      ->required()
      ->type_name("FILE");
  check
      ->add_option(
          "--budget", arguments->max_search_steps,
          "The limit on the search's steps, of which it makes about 5,000,000 a second [10000000]")
      ->check(AtLeast(1));
  check
      ->add_option("--checks", arguments->check_names,
                   "Which of indexes, values, lists, witness, search, versions, exhaustive to run "
                   "[all that apply]")
      ->delimiter(',')
      ->allow_extra_args(false)  // further arguments are files
      ->check(CLI::IsMember(
          {"indexes", "values", "lists", "witness", "search", "versions", "exhaustive"}));
  check
      ->add_option("--report", arguments->report_path,
                   "Draw the first history with a violation as a page for a browser")
      ->type_name("FILE");
  check->callback([arguments, exit_status] { *exit_status = RunCheckCommand(*arguments); });
}

}  // namespace tidemark
