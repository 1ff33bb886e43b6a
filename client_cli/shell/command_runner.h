// Runs a user's sequence of commands against a cluster.
#ifndef TIDEMARK_CLIENT_CLI_SHELL_COMMAND_RUNNER_H_
#define TIDEMARK_CLIENT_CLI_SHELL_COMMAND_RUNNER_H_

#include <cstddef>
#include <string>

#include "client/session_state.h"
#include "client_cli/calls/call_driver.h"
#include "client_cli/calls/cluster_control.h"
#include "client_cli/calls/waiting_caller.h"
#include "client_cli/flags/flags.h"
#include "client_cli/session/session_file.h"
#include "client_cli/shell/shell.h"
#include "client_cli/terminal/input.h"
#include "client_cli/terminal/prompt_loop.h"
#include "client_cli/terminal/signals.h"

namespace tidemark::cli {

class CommandRunner {
 public:
  CommandRunner(const Flags& flags, NodeLinks* node_links, size_t node_count, Signals* signals);

  // Whether a user types the commands at a terminal prompt.
  bool is_interactive() const { return is_interactive_; }
  WaitingCaller* caller() { return &caller_; }

  // Runs the commands and returns the client's exit status. For a local cluster, first waits for a
  // leader. `is_cluster_resumed` means that the cluster has data from an earlier run.
  int Run(ClusterControl* cluster, Duration timeout, std::optional<Duration> node_request_timeout,
          bool is_cluster_resumed);

 private:
  OutputFormat ChooseOutputFormat() const;
  void RunCommandLoop(LineSource* input, Shell* shell);
  int RunSingleCommand(Shell* shell);
  int RunCommandsFromInput(Shell* shell);
  // Saves the session to the session file. If the run's last save fails, the exit status is not
  // kOk.
  void SaveSession();
  void FinishCommand(const Shell& shell);

  const Flags& flags_;
  const bool is_interactive_;
  client::SessionState session_;
  SessionFile session_file_;
  bool was_session_saved_ = true;
  CallDriver call_driver_;
  PromptLoop prompt_loop_;
  WaitingCaller caller_;
};

// Loads `session` from --session-file and --session. Returns an error if either is unusable.
absl::Status LoadInitialSession(const Flags& flags, SessionFile* file,
                                client::SessionState* session);

// Prints why the client cannot start. Returns `status`.
int ReportStartFailure(std::string_view reason, ExitStatus status = kUnreachable);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SHELL_COMMAND_RUNNER_H_
