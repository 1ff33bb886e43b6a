#include "harness/commands.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <cstdio>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/concat.h"
#include "common/process/command_line.h"
#include "common/process/names.h"
#include "common/process/program.h"
#include "common/process/progress.h"
#include "common/text/spelling.h"
#include "harness/check_command.h"
#include "harness/help.h"
#include "harness/recording_commands.h"
#include "harness/replay_command.h"
#include "harness/report_command.h"
#include "harness/rerun_command.h"
#include "harness/review_command.h"
#include "harness/run_command.h"
#include "harness/session_commands.h"
#include "harness/transcript/junit.h"
#include "harness/transcript_commands.h"
#include "protocol/version.h"

namespace tidemark {
namespace {

// The commands that get a progress display. The others are quick or interactive, or show progress
// themselves.
constexpr std::array<std::string_view, 8> kLongRunningCommands = {
    "check", "explore", "merge", "replay", "report", "rerun", "shrink", "simulate"};

// Overwrites an earlier JUnit report with the command-line error `reason`. Searches argv itself,
// because the parser may have stopped before it reached --junit.
void ReplaceJunitOfRefusedCommand(int argc, char** argv, std::string_view reason) {
  constexpr std::string_view kJunitFlag = "--junit", kJunitFlagPrefix = "--junit=";
  for (int i = 2; i < argc && std::string_view(argv[i]) != "--"; ++i) {
    const std::string arg = argv[i];
    const std::string path = arg == kJunitFlag && i + 1 < argc ? argv[i + 1]
                             : arg.starts_with(kJunitFlagPrefix)
                                 ? arg.substr(kJunitFlagPrefix.size())
                                 : "";
    if (!path.empty()) transcript::ReplaceOldJunit(path, Concat("harness ", argv[1]), reason);
  }
}

// Returns what to tell the user about a mistyped command or option, or else an empty text.
std::string SuggestForTypo(const CLI::App& app) {
  const std::vector<std::string> unknown_args = app.remaining(/*recurse=*/true);
  if (unknown_args.empty()) return "";
  const std::string arg = unknown_args[0].substr(0, unknown_args[0].find('='));
  const std::vector<CLI::App*> chosen_commands = app.get_subcommands();
  std::vector<std::string> known_names;
  if (arg.starts_with("--")) {
    for (const CLI::Option* option :
         (chosen_commands.empty() ? app : *chosen_commands[0]).get_options()) {
      for (const std::string& name : option->get_lnames()) known_names.push_back("--" + name);
    }
    const std::string suggestion = arg == "--" ? "" : DidYouMean(arg, known_names);
    return suggestion.empty() ? "" : Concat("there is no option ", arg, suggestion);
  }
  if (!chosen_commands.empty() || arg.starts_with('-')) return "";
  for (const CLI::App* command : app.get_subcommands({})) {
    if (!command->get_group().empty()) known_names.push_back(command->get_name());
  }
  return Concat("there is no command \"", arg, "\"",
                arg.ends_with(".jsonl") ? Concat(" (did you mean replay ", arg, "?)")
                                        : DidYouMean(arg, known_names));
}

}  // namespace

int RunCommand(int argc, char** argv, const VerificationCommands& verification) {
  constexpr int kExitUsageError = 2;
  if (const std::string usage_error = MissingValue(argc, argv); !usage_error.empty()) {
    std::fprintf(stderr, "%s: %s\n", NameOf(Program::kHarness), usage_error.c_str());
    ReplaceJunitOfRefusedCommand(argc, argv, usage_error);
    return kExitUsageError;
  }
  CLI::App app("Tidemark's test harness", NameOf(Program::kHarness));
  app.set_version_flag("--version", "tidemark " + std::string(protocol::kVersion));
  app.require_subcommand(1);
  app.set_help_all_flag("--help-all", "Print the help of all commands");
  int exit_status = 0;
  // A subcommand inherits the current help group of `app`. packaging/manuals.py recognizes group
  // headings by the word "commands".
  app.group("Everyday commands");
  AddRunCommand(&app, &exit_status);
  AddReplayCommand(&app, &exit_status);
  AddNewCommand(&app, &exit_status);
  AddReviewCommands(&app, &exit_status);
  app.group("Commands that examine a failure");
  AddReportCommand(&app, &exit_status);
  AddShrinkCommand(&app, &exit_status);
  AddCheckCommand(&app, &exit_status);
  app.group("Commands for recordings");
  AddRecordCommand(&app, &exit_status);
  AddMergeCommand(&app, &exit_status);
  AddRerunCommand(&app, &exit_status);
  app.group("Commands that test Tidemark itself");
  verification.add_simulate(&app, &exit_status);
  verification.add_explore(&app, &exit_status);
  AddSessionCommands(&app, &exit_status);
  app.footer("`COMMAND --help` explains a command.");
  GroupOptions(&app);
  GuardValues(&app);
  std::optional<Progress> progress;
  if (argc > 1 && std::ranges::count(kLongRunningCommands, argv[1]) > 0) {
    progress.emplace(Concat(NameOf(Program::kHarness), " ", argv[1]));
  }
  try {
    app.parse(argc, argv);
  } catch (const CLI::CallForHelp&) {
    PrintHelp(app, argc, argv);
  } catch (const CLI::ParseError& error) {
    const std::string typo_advice = error.get_exit_code() == 0 ? "" : SuggestForTypo(app);
    const CLI::ParseError shown_error =
        typo_advice.empty() ? error : CLI::ParseError(typo_advice, kExitUsageError);
    exit_status = app.exit(shown_error) == 0 ? 0 : kExitUsageError;
    if (exit_status != 0) ReplaceJunitOfRefusedCommand(argc, argv, shown_error.what());
  }
  return exit_status;
}

}  // namespace tidemark
