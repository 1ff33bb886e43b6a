// Starts a session with a local cluster: waits for a leader, detects whether the nodes run
// Tidemark, and advances the session past data from an earlier run.
#ifndef TIDEMARK_CLIENT_CLI_COMMANDS_STARTUP_H_
#define TIDEMARK_CLIENT_CLI_COMMANDS_STARTUP_H_

#include "absl/status/status.h"
#include "client/core.h"
#include "client/session_state.h"
#include "client_cli/calls/cluster_control.h"
#include "client_cli/calls/node_implementation.h"
#include "client_cli/calls/waiting_caller.h"
#include "client_cli/output/printer.h"
#include "client_cli/session/options.h"
#include "client_cli/session/sender.h"
#include "client_cli/session/slow_call_reporter.h"

namespace tidemark::cli {

class Startup {
 public:
  Startup(const ShellOptions& options, const SlowCallReporter& slow_call_reporter,
          NodeImplementation* node_implementation, Sender* sender, client::SessionState* session,
          ClusterControl* cluster, const Printer& out)
      : options_(options),
        slow_call_reporter_(slow_call_reporter),
        node_implementation_(node_implementation),
        sender_(sender),
        caller_(sender->caller()),
        session_(session),
        cluster_(cluster),
        out_(out) {}

  // Reads a key, which makes the cluster elect a leader if it has none. If none is elected in time,
  // that is printed, and the session starts anyway.
  void AwaitLeader();
  // Suggests first commands to a new user, limited to those that these nodes support.
  void SuggestFirstCommands() const;

  // Advances the session past a resumed cluster's data, once. Otherwise a read could miss writes
  // from the previous run.
  absl::Status ObserveEarlierWrites();
  bool has_seen_earlier_writes() const { return has_seen_earlier_writes_; }

 private:
  // Does AwaitLeader's read in a form that any node understands, and detects non-Tidemark nodes,
  // which may ignore or crash on other requests.
  client::AttemptsResult DetectNodeImplementation();
  // Reports that AwaitLeader's read got no reply, and restarts any node that has exited.
  void ReportUnansweredFirstRead(const client::AttemptsResult& attempts);

  const ShellOptions& options_;
  const SlowCallReporter& slow_call_reporter_;
  NodeImplementation* const node_implementation_;
  Sender* const sender_;
  WaitingCaller* const caller_;
  client::SessionState* const session_;
  ClusterControl* const cluster_;
  const Printer& out_;
  bool has_seen_earlier_writes_ = !options_.is_cluster_resumed;
  bool nodes_lack_ryw_read_ = false;  // the nodes seem not to support what `get` needs
};

// Whether to tell the user how to record a session.
bool ShouldSuggestRecording(const ShellOptions& options,
                            const NodeImplementation& node_implementation);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_COMMANDS_STARTUP_H_
