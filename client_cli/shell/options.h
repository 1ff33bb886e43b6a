// The settings of a session. They follow from the flags, and do not change.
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
  bool raw = false;    // see Printer
  bool trace = false;  // each command shows its requests and replies
  Mode mode = Mode::kAny;
  bool any_program = false;      // the nodes may be of another program than Tidemark
  bool resumed = false;          // the cluster has data of an earlier start
  bool fail_on_missing = false;  // a read that finds no key fails
  std::optional<std::chrono::milliseconds> stale_if_error;  // see client::Call
  bool commands_from_stdin = false;
  bool terminal = false;     // a user can read news at once
  bool has_prompt = false;   // which shows the node in use
  bool one_command = false;  // no further command follows that would use the session
  bool watched = false;      // a user sees stderr
  Duration timeout;          // how long to wait for an answer, and after a write for its fate
  std::optional<Duration> change_timeout;   // for the end of a change of the members; for health
  std::optional<Duration> request_timeout;  // within which nodes answer every request, if known
  std::string node_program;                 // the value of --node
  // Called when the session has taken in an answer that came after its command had ended.
  std::function<void()> on_late_answer = [] {};
  // Called when the session has taken in the answer to a command, before that is printed.
  std::function<void()> on_answer = [] {};
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SHELL_OPTIONS_H_
