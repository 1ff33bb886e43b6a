// The command-line client. It connects to a running cluster, or starts a local one.
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>

#include "client_cli/backup/check.h"
#include "client_cli/default_port.h"
#include "client_cli/exit_status.h"
#include "client_cli/flags.h"
#include "client_cli/local/local_session.h"
#include "client_cli/lock/lock_command.h"
#include "client_cli/parse/help.h"
#include "client_cli/remote/remote_session.h"
#include "client_cli/terminal/output_watchdog.h"
#include "common/process/interrupt.h"
#include "common/process/names.h"
#include "common/process/program.h"
#include "common/process/standard_streams.h"
#include "common/process/workspace_path.h"

int main(int argc, char** argv) {
  using namespace tidemark::cli;
  tidemark::NameThisProgram(tidemark::Program::kClient);
  const char* const name = tidemark::NameOf(tidemark::Program::kClient);
  tidemark::BeginProgram(name);
  tidemark::ReturnToTypingFolder();
  int status = 0;
  // Handle the `help` command here, since it needs no cluster.
  const bool asks_for_help =
      (argc == 2 || argc == 3) && FindCommand(argv[1]) == FindCommand("help");
  const char* const connect = std::getenv("TIDEMARK_CONNECT");
  const ClusterMode mode =
      connect != nullptr && *connect != '\0' ? ClusterMode::kRemote : ClusterMode::kAny;
  const auto format_help = isatty(STDOUT_FILENO) != 0 ? HelpForTerminal : HelpText;
  if (const std::string help = asks_for_help ? format_help(argc == 3 ? argv[2] : "", mode) : "";
      !help.empty()) {
    std::fputs(help.c_str(), stdout);
    return tidemark::FinishStdout(name, status);
  }
  if (const std::optional<Flags> flags = ReadCommandLine(argc, argv, &status)) {
    if (flags->wants_command_help) {
      std::fputs(HelpText(flags->command.front()).c_str(), stdout);
    } else if (IsBackupCheck(flags->command)) {
      status = RunBackupCheck(*flags);
    } else if (flags->endpoints.empty()) {
      StartOutputWatchdog();
      status = RunLocalSession(*flags);
    } else {
      if (!IsLock(flags->command)) StartOutputWatchdog();  // `lock` forks, and starts its own
      status = IsLock(flags->command) ? RunUnderLock(*flags) : RunRemoteSession(*flags);
      const bool has_failed = status == kFailed || status == kUnreachable;
      if (flags->connects_by_default && has_failed) AdviseIfNoNodeListens();
    }
  }
  // After a signal, do not report lost output, because stderr may be blocked too.
  if (status < kSignalExitBase) status = tidemark::FinishStdout(name, status);
  std::fflush(stdout);
  return tidemark::DieIfInterrupted(status);
}
