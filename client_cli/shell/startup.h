// Begins a session with a cluster on this machine: waits for a leader, finds out which kind of
// nodes these are, and lets the session catch up with the data of an earlier start.
#ifndef TIDEMARK_CLIENT_CLI_SHELL_STARTUP_H_
#define TIDEMARK_CLIENT_CLI_SHELL_STARTUP_H_

#include "absl/status/status.h"
#include "client/core.h"
#include "client/session_state.h"
#include "client_cli/cluster_control.h"
#include "client_cli/output/printer.h"
#include "client_cli/shell/node_kind.h"
#include "client_cli/shell/options.h"
#include "client_cli/shell/sender.h"
#include "client_cli/shell/slow_calls.h"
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
  // Tells a new user what to type, as far as AwaitLeader has found that it works with these nodes.
  void SuggestFirstSteps() const;

  // Lets the session see all that a resumed cluster has, unless it has done so. Otherwise a node
  // could miss what was written before the last exit.
  absl::Status CatchUp();
  bool is_caught_up() const { return caught_up_; }

 private:
  // Does the read of AwaitLeader in a way that any node understands, and finds out whether the
  // nodes are plain ones. These may ignore other requests, or crash on them.
  client::AttemptsResult ProbeNodes();
  // Reports that the read of AwaitLeader has got no answer. Restarts a node that the read has
  // ended.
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
  bool lacks_reads_ = false;  // no node has served the ryw_read of ProbeNodes
};

// Whether to tell the user how a session is recorded.
bool SuggestsRecording(const ShellOptions& options, const NodeKind& kind);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SHELL_STARTUP_H_
