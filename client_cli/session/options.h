// The shell's settings, which are derived from the flags and do not change.
#ifndef TIDEMARK_CLIENT_CLI_SESSION_OPTIONS_H_
#define TIDEMARK_CLIENT_CLI_SESSION_OPTIONS_H_

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "client_cli/output/printer.h"
#include "client_cli/parse/help.h"
#include "common/base/time.h"

namespace tidemark::cli {

struct ShellOptions {
  OutputFormat format = OutputFormat::kText;
  bool prints_raw_strings = false;  // without quotes or escapes
  bool traces_requests = false;     // each command shows its requests and replies
  ClusterMode cluster_mode = ClusterMode::kAny;
  bool allows_third_party_nodes = false;  // the nodes may run a program other than Tidemark
  bool is_cluster_resumed = false;        // the cluster has data from an earlier run
  bool fail_on_missing = false;           // a read that finds no key fails
  std::optional<std::chrono::milliseconds> stale_if_error;  // the value of --stale-if-error-ms
  bool has_session_file = false;
  bool has_commands_on_stdin = false;
  bool is_interactive = false;     // an interactive session without --json
  bool has_prompt = false;         // there is a prompt, which shows the current node
  bool is_single_command = false;  // the client runs a single command and exits
  bool is_stderr_terminal = false;
  Duration timeout;  // for a reply, and again for the query of a write's outcome
  // An explicit --timeout-ms, for membership waits, backups, and queries of all members (`health`).
  std::optional<Duration> explicit_timeout;
  std::optional<Duration> node_request_timeout;  // if known
  std::string node_program;                      // the value of --node
  // Called after a late reply, whose command had already ended, has advanced the session.
  std::function<void()> on_late_reply = [] {};
  // Called after a command's reply has advanced the session, and before the reply is printed.
  std::function<void()> on_reply = [] {};
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SESSION_OPTIONS_H_
