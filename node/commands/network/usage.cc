#include "node/commands/network/usage.h"

#include <unistd.h>

#include <cstdio>
#include <iostream>
#include <sstream>
#include <utility>

#include "CLI/CLI.hpp"
#include "common/base/concat.h"
#include "common/base/fatal_message.h"
#include "common/process/names.h"
#include "common/process/standard_streams.h"
#include "common/text/one_line.h"
#include "node/logging/journal.h"

namespace tidemark::net {
namespace {

void PrintError(std::string lines) {
  PrintFatalMessage(
      logging::WithJournalPriority(STDERR_FILENO, logging::Level::kError, std::move(lines)));
}

}  // namespace

std::optional<int> ParseFlags(CLI::App* app, flags::Settings* settings,
                              std::vector<std::string> arguments) {
  try {
    settings->Parse(std::move(arguments));
  } catch (const CLI::ParseError& error) {
    // True for --help, which CLI11 reports as an error.
    const bool asked_for_help = error.get_exit_code() == 0;
    std::ostringstream message;
    app->exit(error, std::cout, message);
    PrintError(message.str());
    return FinishStdout(NodePrefix(), asked_for_help ? host::kExitOk : host::kExitUsage);
  }
  return std::nullopt;
}

int PrintConfig(const flags::Settings& settings, const Problem& problem,
                const std::string& missing_flags) {
  std::fputs(settings.FormatAsConfig().c_str(), stdout);
  if (!missing_flags.empty()) {
    std::puts(Concat("# A start also needs ", missing_flags, ".").c_str());
  }
  const int status = FinishStdout(NodePrefix(), host::kExitOk);
  return problem.empty() ? status : FailToStart(problem);
}

int FailToStart(const Problem& problem, host::ExitStatus status) {
  PrintError(Concat(NodePrefix(), " error: ", OneLine(problem), "\n"));
  return status;
}

}  // namespace tidemark::net
