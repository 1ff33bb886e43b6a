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
#include "client_cli/calls/cluster_control.h"
#include "client_cli/calls/node_implementation.h"
#include "client_cli/calls/read_ahead.h"
#include "client_cli/calls/unsettled_writes.h"
#include "client_cli/calls/waiting_caller.h"
#include "client_cli/commands/startup.h"
#include "client_cli/output/printer.h"
#include "client_cli/parse/completion.h"
#include "client_cli/parse/help.h"
#include "client_cli/parse/line.h"
#include "client_cli/session/node_finder.h"
#include "client_cli/session/options.h"
#include "client_cli/session/sender.h"
#include "client_cli/session/slow_call_reporter.h"
#include "client_cli/terminal/input.h"

namespace tidemark::cli {

class Shell final : public PromptHost {
 public:
  // The session begins at the endpoint `cluster->initial_endpoint()`.
  Shell(ShellOptions options, client::SessionState* session, ClusterControl* cluster,
        WaitingCaller* caller);

  // For a local cluster: AwaitLeader waits for a leader, and SuggestFirstCommands prints commands
  // to try.
  void AwaitLeader() { startup_.AwaitLeader(); }
  void SuggestFirstCommands() const { startup_.SuggestFirstCommands(); }

  // Runs one input line and prints its result. Returns false after `exit`. A read is pipelined with
  // the following reads in `input`, so those lines must be run next. The line fails if
  // `is_truncated` is set.
  bool Execute(std::string_view line, const LineSource* input, bool is_truncated = false);
  // Runs a command that is already split into words.
  bool Execute(std::vector<Word> words);

  // The exit status after the commands so far.
  ExitStatus exit_status() const { return out_.exit_status(); }
  // Whether a command has changed something in the cluster.
  bool has_changed_cluster() const { return out_.has_changed_cluster(); }
  bool has_third_party_nodes() const { return node_implementation_.is_third_party(); }

  std::string Prompt() const override;
  std::vector<std::string> TakeNodeEvents() override;
  const std::vector<std::string>& node_names() const override { return cluster_->node_names(); }
  ClusterMode mode() const override { return options_.cluster_mode; }
  std::optional<KeyPage> FetchKeysWithPrefix(const std::string& prefix) override;

 private:
  // `typed_text` is the text of `line`. `input` may be null.
  bool Execute(const ParsedLine& line, std::string_view typed_text, const LineSource* input);
  void Dispatch(const ParsedLine& line, std::string_view typed_text, const LineSource* input);
  void SetTracing(bool is_tracing);
  void PrintNodeEvents();

  const ShellOptions options_;
  client::SessionState* const session_;
  ClusterControl* const cluster_;
  WaitingCaller* const caller_;
  Printer out_;
  NodeImplementation node_implementation_;
  Sender sender_;
  const NodeFinder node_finder_;
  const SlowCallReporter slow_call_reporter_;
  Startup startup_;
  ReadAhead read_ahead_;
  UnsettledWrites unsettled_writes_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SHELL_SHELL_H_
