// Carries out a user's commands on a cluster, from the first to the last.
#ifndef TIDEMARK_CLIENT_CLI_CONVERSATION_H_
#define TIDEMARK_CLIENT_CLI_CONVERSATION_H_

#include <cstddef>
#include <string>

#include "client/session_state.h"
#include "client_cli/calls.h"
#include "client_cli/cluster_control.h"
#include "client_cli/flags.h"
#include "client_cli/session_file.h"
#include "client_cli/shell/shell.h"
#include "client_cli/terminal/input.h"
#include "client_cli/terminal/pump.h"
#include "client_cli/terminal/signals.h"
#include "client_cli/waiting_caller.h"

namespace tidemark::cli {

class Conversation {
 public:
  // `count`: number of nodes.
  Conversation(const Flags& flags, NodeLinks* nodes, size_t count, Signals* signals);

  // A user types at a prompt, and reads text.
  bool is_interactive() const { return interactive_; }
  WaitingCaller* caller() { return &caller_; }

  // Carries out the commands and returns the client's exit status. A cluster on this machine is
  // made to elect a leader first. `resumed`: it has data of an earlier start.
  int Run(ClusterControl* cluster, Duration timeout, std::optional<Duration> request_timeout,
          bool resumed);

 private:
  OutputFormat FormatOfResults() const;
  void Converse(LineSource* input, Shell* shell);
  int RunCommand(Shell* shell);
  int RunInput(Shell* shell);
  // If that fails, the client does not end with kOk.
  void KeepSession();

  const Flags& flags_;
  const bool interactive_;
  client::SessionState session_;
  SessionFile session_file_;
  bool session_kept_ = true;
  Calls calls_;
  Pump pump_;
  WaitingCaller caller_;
};

// Continues the sessions that the user has named. Returns an error if one cannot be used.
absl::Status BeginSession(const Flags& flags, SessionFile* file, client::SessionState* session);

// Reports why the client cannot begin. Returns `status`.
int CannotStart(std::string_view why, ExitStatus status = kUnreachable);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_CONVERSATION_H_
