// Starts a session with a local cluster: waits for a leader, detects whether the nodes run
// Tidemark, and advances the session past data from an earlier run.
#ifndef TIDEMARK_CLIENT_CLI_SHELL_STARTUP_H_
#define TIDEMARK_CLIENT_CLI_SHELL_STARTUP_H_

#include "absl/status/status.h"
#include "client/core.h"
#include "client/session_state.h"
#include "client_cli/cluster_control.h"
#include "client_cli/output/printer.h"
#include "client_cli/shell/node_implementation.h"
#include "client_cli/shell/options.h"
#include "client_cli/shell/sender.h"
#include "client_cli/shell/slow_call_reporter.h"
#include "client_cli/waiting_caller.h"

namespace tidemark::cli {

class Startup {
 public:
  Startup(const ShellOptions& options, const SlowCalls& slow_calls, NodeKind* kind, Sender* sender,
          client::SessionState* session, ClusterControl* cluster, const Printer& out)
      : options_(options),
        slow_calls_(slow_calls),
        kind_(kind),
        sender_(sender),
        caller_(sender->caller()),
        session_(session),
        cluster_(cluster),
        out_(out) {}

  // Reads a key, which makes the cluster elect a leader if it has none. If none is elected in time,
  // that is printed, and the session starts anyway.
  void AwaitLeader();
  // Suggests first commands to a new user, limited to those that these nodes support.
  void SuggestFirstSteps() const;

  // Advances the session past a resumed cluster's data, once. Otherwise a read could miss writes
  // from the previous run.
  absl::Status CatchUp();
  bool is_caught_up() const { return caught_up_; }

 private:
  // Does AwaitLeader's read in a form that any node understands, and detects non-Tidemark nodes,
  // which may ignore or crash on other requests.
  client::AttemptsResult ProbeNodes();
  // Reports that AwaitLeader's read got no reply, and restarts any node that has exited.
  void ReportUnansweredStart(const client::AttemptsResult& attempts);

  const ShellOptions& options_;
  const SlowCalls& slow_calls_;
  NodeKind* const kind_;
  Sender* const sender_;
  WaitingCaller* const caller_;
  client::SessionState* const session_;
  ClusterControl* const cluster_;
  const Printer& out_;
  bool caught_up_ = !options_.resumed;
  bool lacks_reads_ = false;  // whether the nodes seem not to support `ryw_read`, which `get` needs
};

// Whether to tell the user how to record a session.
bool SuggestsRecording(const ShellOptions& options, const NodeKind& kind);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SHELL_STARTUP_H_
