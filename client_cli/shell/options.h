// The shell's settings, which are derived from the flags and do not change.
#ifndef TIDEMARK_CLIENT_CLI_SHELL_OPTIONS_H_
#define TIDEMARK_CLIENT_CLI_SHELL_OPTIONS_H_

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
  bool raw = false;    // print strings without quotes or escapes
  bool trace = false;  // each command shows its requests and replies
  Mode mode = Mode::kAny;
  bool any_program = false;      // the nodes may run a program other than Tidemark
  bool resumed = false;          // the cluster has data from an earlier run
  bool fail_on_missing = false;  // a read that finds no key fails
  std::optional<std::chrono::milliseconds> stale_if_error;  // the value of --stale-if-error-ms
  bool has_session_file = false;
  bool commands_from_stdin = false;
  bool terminal = false;     // an interactive session without --json
  bool has_prompt = false;   // there is a prompt, which shows the current node
  bool one_command = false;  // the client runs a single command and exits
  bool watched = false;      // stderr is a terminal
  Duration timeout;          // for a reply, and again for the query of a write's outcome
  // An explicit --timeout-ms, for membership waits, backups, and queries of all members (`health`).
  std::optional<Duration> change_timeout;
  std::optional<Duration> request_timeout;  // the nodes' own request timeout, if known
  std::string node_program;                 // the value of --node
  // Called after a late reply, whose command had already ended, has advanced the session.
  std::function<void()> on_late_answer = [] {};
  // Called after a command's reply has advanced the session, and before the reply is printed.
  std::function<void()> on_answer = [] {};
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SHELL_OPTIONS_H_
