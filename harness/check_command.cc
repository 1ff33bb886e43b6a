#include "harness/check_command.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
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
#include "harness/check/describe.h"
#include "harness/check/formats/files.h"
#include "harness/check/report.h"
#include "harness/check/unchecked.h"
#include "harness/report/read_history.h"
#include "harness/report/run.h"
#include "harness/report/text.h"
#include "harness/report_command.h"
#include "harness/transcript/files.h"
#include "harness/transcript/terminal.h"

namespace tidemark {
namespace {

// From best to worst; the numbers are the program's exit status.
enum class CheckVerdict : int { kKept = 0, kBroken = 1, kUnreadable = 2 };

constexpr std::string_view kChecks[] = {"indexes", "values", "lists",
                                        "witness", "search", "versions"};

constexpr size_t kMaxDrawn = 12;  // the most operations drawn per violation

struct CheckArguments {
  std::vector<std::string> paths;
  std::string report;               // the path of the HTML report; empty: write none
  std::vector<std::string> checks;  // the names of the checks to run; empty: all
  uint64_t budget = check::CheckOptions().steps;
};

check::CheckOptions ToCheck(const CheckArguments& arguments) {
  check::CheckOptions options;
  options.steps = arguments.budget;
  bool* const switches[] = {&options.indexes, &options.values, &options.lists,
                            &options.witness, &options.search, &options.versions};
  for (size_t i = 0; i < std::size(kChecks); ++i) {
    const auto& chosen = arguments.checks;
    *switches[i] =
        chosen.empty() || std::find(chosen.begin(), chosen.end(), kChecks[i]) != chosen.end();
  }
  return options;
}

// Returns a line per operation type in the history, such as "read: 12 ok, 1 failed".
std::string CountsText(const check::History& history) {
  size_t counts[check::kFunctions][3] = {};
  for (const check::Operation& op : history.operations()) {
    ++counts[static_cast<size_t>(op.function)][static_cast<size_t>(op.outcome)];
  }
  std::string text;
  for (size_t f = 0; f < check::kFunctions; ++f) {
    std::string line;
    for (size_t o = 0; o < 3; ++o) {
      if (counts[f][o] == 0) continue;
      ConcatTo(&line, line.empty() ? "" : ", ", counts[f][o], " ",
               check::OutcomeName(static_cast<check::Outcome>(o)));
    }
    if (line.empty()) continue;
    ConcatTo(&text, "    ", check::FunctionName(static_cast<check::Function>(f)), ": ", line, "\n");
  }
  return text;
}

// Lists the history's non-client processes, each with its number of unchecked events.
std::string LeftOutText(const check::History& history) {
  std::string text;
  for (const auto& [process, events] : history.left_out()) {
    ConcatTo(&text, "    left out: ", events, events == 1 ? " event" : " events", " of process ",
             OneLine(process), process == ":nemesis" ? "\n" : ", which is not a whole number\n");
  }
  return text;
}

std::string CheckedText(const std::vector<std::string_view>& ran) {
  std::string text = "    checked:";
  for (std::string_view name : ran) ConcatTo(&text, " ", name);
  return text + (ran.empty() ? " nothing, because none of the requested checks applies\n" : "\n");
}

// Prints the violations, each with its operations and what happened at the same time.
// An operation that breaks several guarantees is explained for the first one only.
void PrintViolations(const std::vector<check::Violation>& violations, const report::Run& run) {
  std::set<size_t> explained;
  for (size_t i = 0; i < violations.size(); ++i) {
    const report::Problem& problem = run.problems[i];
    const std::vector<size_t>& wrong = violations[i].wrong;
    if (problem.check != "unknown" && wrong.size() == 1 && !explained.insert(wrong[0]).second) {
      std::printf("  %s: also broken by #%zu\n", problem.check.c_str(), wrong[0]);
      continue;
    }
    const std::string drawn = report::TimeLines(run, report::Involved(run, problem, kMaxDrawn));
    std::printf("  %s: %s\n%s", problem.check.c_str(), ManyLines(violations[i].text).c_str(),
                drawn.c_str());
  }
}

CheckVerdict CheckFile(const std::string& path, const check::CheckOptions& options,
                       const std::string& report) {
  bool has_times = false;
  const absl::StatusOr<check::History> history = check::ReadHistory(path, &has_times);
  if (!history.ok()) {
    transcript::ReportError("check", MessageOf(history.status()));
    if (path.ends_with(".jsonl")) {
      transcript::ReportError("check",
                              "this command reads histories. For a transcript, use replay");
    }
    return CheckVerdict::kUnreadable;
  }
  std::vector<std::string_view> ran;
  const auto begin = std::chrono::steady_clock::now();
  std::vector<check::Violation> violations =
      check::WithoutRepeats(CheckHistory(*history, options, &ran));
  if (violations.empty()) violations = check::FindUnjudged(*history, ran);
  const std::chrono::duration<double, std::milli> took = std::chrono::steady_clock::now() - begin;
  Progress::Hide();
  std::printf("%s  %s  %zu operations, %.0f ms\n%s%s%s", violations.empty() ? "ok    " : "FAILED",
              OneLine(path).c_str(), history->operations().size(), took.count(),
              CountsText(*history).c_str(), LeftOutText(*history).c_str(),
              CheckedText(ran).c_str());
  if (!violations.empty()) {
    report::Run run = report::FromHistory(*history, violations, has_times);
    run.source = path;
    PrintViolations(violations, run);
    const absl::Status written = report.empty() ? absl::OkStatus() : WritePage(run, report);
    if (!written.ok()) transcript::ReportError("check", MessageOf(written));
  }
  std::fflush(stdout);
  return violations.empty() ? CheckVerdict::kKept : CheckVerdict::kBroken;
}

int Check(const CheckArguments& arguments) {
  ReserveStdoutFor(arguments.report);
  for (const std::string& path : arguments.paths) {
    const absl::Status spared =
        transcript::CheckReportPath(arguments.report, {WorkspacePath(path)});
    if (spared.ok()) continue;
    transcript::ReportError("check", MessageOf(spared));
    return static_cast<int>(CheckVerdict::kUnreadable);
  }
  CheckVerdict worst = CheckVerdict::kKept;
  bool drawn = false;
  for (const std::string& path : arguments.paths) {
    const CheckVerdict verdict =
        CheckFile(WorkspacePath(path), ToCheck(arguments), drawn ? "" : arguments.report);
    drawn |= verdict == CheckVerdict::kBroken;
    worst = std::max(worst, verdict);
  }
  return static_cast<int>(worst);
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
          "--budget", arguments->budget,
          "The limit on the search's steps, of which it makes about 5,000,000 a second [10000000]")
      ->check(AtLeast(1));
  check
      ->add_option("--checks", arguments->checks,
                   "Which of indexes, values, lists, witness, search, versions to run [all that "
                   "apply]")
      ->delimiter(',')
      ->allow_extra_args(false)  // further arguments are files
      ->check(CLI::IsMember({"indexes", "values", "lists", "witness", "search", "versions"}));
  check
      ->add_option("--report", arguments->report,
                   "Draw the first history with a violation as a page for a browser")
      ->type_name("FILE");
  check->callback([arguments, exit_status] { *exit_status = Check(*arguments); });
}

}  // namespace tidemark
