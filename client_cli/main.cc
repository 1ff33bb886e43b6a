// The command-line client. It connects to a running cluster, or starts a local one.
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>

#include "client_cli/backup/check.h"
#include "client_cli/flags/default_port.h"
#include "client_cli/flags/flags.h"
#include "client_cli/local/local_session.h"
#include "client_cli/lock/lock_command.h"
#include "client_cli/output/exit_status.h"
#include "client_cli/parse/help.h"
#include "client_cli/remote/remote_session.h"
#include "client_cli/terminal/output_watchdog.h"
#include "common/process/interrupt.h"
#include "common/process/names.h"
#include "common/process/program.h"
#include "common/process/standard_streams.h"
#include "common/process/workspace_path.h"

namespace tidemark::cli {
namespace {

// Returns what the command line `help` or `help TOPIC` prints. Returns "" for any other command
// line, and for an unknown topic.
std::string TextOfHelpCommand(int argc, char** argv) {
  if (argc < 2 || argc > 3) return "";
  if (FindCommand(argv[1]) != FindCommand("help")) return "";
  const char* const topic = argc == 3 ? argv[2] : "";
  const char* const endpoints = std::getenv("TIDEMARK_CONNECT");
  const bool has_endpoints = endpoints != nullptr && *endpoints != '\0';
  const ClusterMode mode = has_endpoints ? ClusterMode::kRemote : ClusterMode::kAny;
  const bool is_terminal = isatty(STDOUT_FILENO) != 0;
  return is_terminal ? HelpForTerminal(topic, mode) : HelpText(topic, mode);
}

int RunAtRemoteCluster(const Flags& flags) {
  if (IsLock(flags.command)) return RunUnderLock(flags);  // forks, and starts its own watchdog
  StartOutputWatchdog();
  return RunRemoteSession(flags);
}

// Does what the flags ask for, and returns the exit status.
int RunClient(const Flags& flags) {
  if (flags.wants_command_help) {
    std::fputs(HelpText(flags.command.front()).c_str(), stdout);
    return kOk;
  }
  if (IsBackupCheck(flags.command)) return RunBackupCheck(flags);
  if (flags.endpoints.empty()) {
    StartOutputWatchdog();
    return RunLocalSession(flags);
  }
  const int status = RunAtRemoteCluster(flags);
  const bool has_failed = status == kFailed || status == kUnreachable;
  if (has_failed && flags.connects_by_default) AdviseIfNoNodeListens();
  return status;
}

}  // namespace
}  // namespace tidemark::cli

int main(int argc, char** argv) {
  using namespace tidemark::cli;
  tidemark::NameThisProgram(tidemark::Program::kClient);
  const char* const name = tidemark::NameOf(tidemark::Program::kClient);
  tidemark::BeginProgram(name);
  tidemark::ReturnToTypingFolder();

  // Handle the `help` command here, since it needs no cluster.
  const std::string help = TextOfHelpCommand(argc, argv);
  if (!help.empty()) {
    std::fputs(help.c_str(), stdout);
    return tidemark::FinishStdout(name, kOk);
  }

  int status = kOk;
  const std::optional<Flags> flags = ReadCommandLine(argc, argv, &status);
  if (flags) status = RunClient(*flags);

  // After a signal, do not report lost output, because stderr may be blocked too.
  const bool was_signalled = status >= kSignalExitBase;
  if (!was_signalled) status = tidemark::FinishStdout(name, status);
  std::fflush(stdout);
  return tidemark::DieIfInterrupted(status);
}
