// Owns a session's state, and dispatches each input line to its command.
//
// client_cli/parse turns a line into a struct. Dispatch passes that struct, and the helpers that it
// needs, to a free function in client_cli/commands.
#ifndef TIDEMARK_CLIENT_CLI_SHELL_SHELL_H_
#define TIDEMARK_CLIENT_CLI_SHELL_SHELL_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/session_state.h"
#include "client_cli/cluster_control.h"
#include "client_cli/output/printer.h"
#include "client_cli/parse/help.h"
#include "client_cli/parse/line.h"
#include "client_cli/shell/node_finder.h"
#include "client_cli/shell/node_implementation.h"
#include "client_cli/shell/options.h"
#include "client_cli/shell/read_ahead.h"
#include "client_cli/shell/sender.h"
#include "client_cli/shell/slow_call_reporter.h"
#include "client_cli/shell/startup.h"
#include "client_cli/shell/unsettled_writes.h"
#include "client_cli/terminal/completion.h"
#include "client_cli/terminal/input.h"
#include "client_cli/waiting_caller.h"

namespace tidemark::cli {

class Shell final : public Host {
 public:
  // The session begins at the endpoint `cluster->first()`.
  Shell(ShellOptions options, client::SessionState* session, ClusterControl* cluster,
        WaitingCaller* caller);

  // For a local cluster: AwaitLeader waits for a leader, and SuggestFirstSteps prints commands to
  // try.
  void AwaitLeader() { startup_.AwaitLeader(); }
  void SuggestFirstSteps() const { startup_.SuggestFirstSteps(); }

  // Runs one input line and prints its result. Returns false after `exit`. A read is pipelined with
  // the following reads in `input`, so those lines must be run next. A line that `is_cut` fails.
  bool Execute(std::string_view line, const LineSource* input, bool is_cut = false);
  // Runs a command that is already split into words.
  bool Execute(std::vector<Word> words);

  // The exit status after the commands so far.
  ExitStatus status() const { return out_.status(); }
  // Whether a command has changed something in the cluster.
  bool has_changed() const { return out_.has_changed(); }
  bool has_plain_nodes() const { return kind_.is_plain(); }

  std::string Prompt() const override;
  std::vector<std::string> TakeNodeEvents() override;
  const std::vector<std::string>& nodes() const override { return cluster_->nodes(); }
  Mode mode() const override { return options_.mode; }
  std::optional<KeyPage> KeysWith(const std::string& prefix) override;

 private:
  // `typed` is the text of `line`. `input` may be null.
  bool Execute(const Line& line, std::string_view typed, const LineSource* input);
  void Dispatch(const Line& line, std::string_view typed, const LineSource* input);
  void SetTracing(bool traces);
  void PrintNodeEvents();

  const ShellOptions options_;
  client::SessionState* const session_;
  ClusterControl* const cluster_;
  WaitingCaller* const caller_;
  Printer out_;
  NodeKind kind_;
  Sender sender_;
  const NodeFinder finder_;
  const SlowCalls slow_calls_;
  Startup startup_;
  ReadAhead ahead_;
  UnsettledWrites unsettled_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SHELL_SHELL_H_
