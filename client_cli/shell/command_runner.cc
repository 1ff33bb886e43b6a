#include "client_cli/shell/command_runner.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <memory>
#include <random>
#include <utility>
#include <vector>

#include "client/routing/routing.h"
#include "client/seq_gap.h"
#include "client/token.h"
#include "client_cli/terminal/history_file.h"
#include "client_cli/terminal/terminal_input.h"
#include "common/base/status_text.h"

namespace tidemark::cli {
namespace {

bool IsTerminal(int fd) { return isatty(fd) != 0; }

bool HasCommandsOnStdin(const Flags& flags) {
  return flags.command.empty() && flags.scripts.empty();
}

ClusterMode ClusterModeOf(const Flags& flags) {
  if (!flags.endpoints.empty()) return ClusterMode::kRemote;
  if (!flags.data_dir.empty()) return ClusterMode::kPersistent;
  return flags.replayable ? ClusterMode::kReplayable : ClusterMode::kLocal;
}

bool IsDataPersistent(ClusterMode mode) {
  return mode == ClusterMode::kRemote || mode == ClusterMode::kPersistent;
}

std::vector<std::string> SplitScripts(const std::vector<std::string>& scripts) {
  std::vector<std::string> lines;
  for (const std::string& script : scripts) {
    for (std::string& line : SplitCommands(script)) lines.push_back(std::move(line));
  }
  return lines;
}

bool HasMoreLines(const LineSource& input) {
  for (size_t i = 0; const std::string* const line = input.Peek(i); ++i) {
    if (line->find_first_not_of(" \t") != std::string::npos) return true;
  }
  return false;
}

void PrintIfError(const absl::Status& status) {
  if (!status.ok()) PrintError(MessageOf(status));
}

}  // namespace

absl::Status LoadInitialSession(const Flags& flags, SessionFile* file,
                                client::SessionState* session) {
  absl::Status load_status = file->LoadAndCheckWritable(session);
  if (!load_status.ok() || flags.session_token.empty()) return load_status;
  // Apply --session after the file, so that it wins if the file is from another cluster.
  const absl::StatusOr<client::SessionPosition> position = client::ParseToken(flags.session_token);
  if (position.ok()) session->ContinueFrom(*position);
  return position.status();
}

int ReportStartFailure(std::string_view reason, ExitStatus status) {
  PrintError(reason);
  return status;
}

CommandRunner::CommandRunner(const Flags& flags, NodeLinks* node_links, size_t node_count,
                             Signals* signals)
    : flags_(flags),
      is_interactive_(HasCommandsOnStdin(flags) && IsTerminal(STDIN_FILENO) &&
                      IsTerminal(STDOUT_FILENO)),
      session_file_(flags.session_file),
      call_driver_(node_links, node_count),
      prompt_loop_(&call_driver_, signals, /*interrupt_ends_session=*/!is_interactive_),
      caller_(&call_driver_, &prompt_loop_) {
  if (node_links->is_remote()) {
    call_driver_.core().EnableRouting(flags.route, std::random_device()());
    call_driver_.core().EnableSeqGaps(client::RandomSeqGap);
  }
}

int CommandRunner::Run(ClusterControl* cluster, Duration timeout,
                       std::optional<Duration> node_request_timeout, bool is_cluster_resumed) {
  if (const absl::Status load_status = LoadInitialSession(flags_, &session_file_, &session_);
      !load_status.ok()) {
    return ReportStartFailure(MessageOf(load_status), kUsageError);
  }
  if (!flags_.session_token.empty()) SaveSession();
  if (client::Routing* const routing = call_driver_.core().routing()) {
    // Mark the endpoints that did not answer at startup as failed, so the first command does not
    // wait for them.
    const Time now = call_driver_.Now();
    for (size_t i = 0; i < cluster->initial_endpoint(); ++i) {
      routing->router().OnAttemptFailed(i, now, client::Router::FailureKind::kBroken, now);
    }
  }
  ShellOptions options;
  options.format = ChooseOutputFormat();
  options.prints_raw_strings = flags_.raw;
  options.traces_requests = flags_.trace;
  options.cluster_mode = ClusterModeOf(flags_);
  options.allows_third_party_nodes = !flags_.node_program.empty();
  options.is_cluster_resumed = is_cluster_resumed;
  options.node_program = flags_.node_program;
  options.has_session_file = session_file_.is_used();
  options.fail_on_missing = flags_.fail_on_missing;
  options.stale_if_error = flags_.stale_if_error;
  options.has_commands_on_stdin = HasCommandsOnStdin(flags_);
  options.is_interactive = is_interactive_ && !flags_.json;
  options.has_prompt = is_interactive_;
  options.is_single_command = !flags_.command.empty();
  options.is_stderr_terminal = IsTerminal(STDERR_FILENO);
  options.timeout = timeout;
  if (flags_.timeout_ms) options.explicit_timeout = Duration::Millis(*flags_.timeout_ms);
  options.node_request_timeout = node_request_timeout;
  options.on_late_reply = [this] { SaveSession(); };
  // Save the session before printing a reply, because a program that reads the output may start
  // another client at once. The save at the end of the command reports any error.
  options.on_reply = [this] { session_file_.Save(&session_).IgnoreError(); };
  Shell shell(options, &session_, cluster, &caller_);
  if (options.cluster_mode != ClusterMode::kRemote) {
    shell.AwaitLeader();
    if (shell.has_third_party_nodes() && !session_.position()) {
      session_.ResetToIndex(cluster->SavedSessionIndex());
    }
    if (options.is_interactive) shell.SuggestFirstCommands();
  }
  const int exit_status =
      flags_.command.empty() ? RunCommandsFromInput(&shell) : RunSingleCommand(&shell);
  if (shell.has_third_party_nodes()) PrintIfError(cluster->SaveSessionIndex(session_.min_index()));
  // Lost output gives kFailed, unless a command has changed a cluster that outlives the client.
  std::fflush(stdout);
  if (!IsStdoutWritable() && shell.has_changed_cluster() &&
      IsDataPersistent(options.cluster_mode)) {
    return std::max<int>(exit_status, kOutcomeUnknown);
  }
  if (exit_status != kOk || was_session_saved_) return exit_status;
  // The session could not be saved. If a command has changed the cluster, do not return kFailed,
  // which would tell a script that a retry is safe.
  return shell.has_changed_cluster() ? kOutcomeUnknown : kFailed;
}

OutputFormat CommandRunner::ChooseOutputFormat() const {
  if (flags_.json) return OutputFormat::kJson;
  const bool is_read_by_program = !flags_.command.empty() && !IsTerminal(STDOUT_FILENO);
  return is_read_by_program || flags_.raw ? OutputFormat::kBare : OutputFormat::kText;
}

int CommandRunner::RunSingleCommand(Shell* shell) {
  std::vector<Word> words;
  for (const std::string& word : flags_.command) words.push_back({word});
  shell->Execute(std::move(words));
  FinishCommand(*shell);
  return prompt_loop_.ending_signal() ? kSignalExitBase + *prompt_loop_.ending_signal()
                                      : shell->exit_status();
}

int CommandRunner::RunCommandsFromInput(Shell* shell) {
  std::unique_ptr<LineSource> input;
  if (is_interactive_) {
    input = std::make_unique<TerminalInput>(&prompt_loop_, HistoryPath());
  } else if (!flags_.scripts.empty()) {
    input = std::make_unique<ScriptInput>(SplitScripts(flags_.scripts));
  } else {
    input = std::make_unique<ScriptInput>(&prompt_loop_);
  }
  RunCommandLoop(input.get(), shell);
  if (prompt_loop_.ending_signal()) return kSignalExitBase + *prompt_loop_.ending_signal();
  if (const std::string reason = input->failure(); !reason.empty()) {
    PrintError("stdin cannot be read: " + reason);
    return std::max(shell->exit_status(), kFailed);
  }
  return shell->exit_status();
}

void CommandRunner::RunCommandLoop(LineSource* input, Shell* shell) {
  // On a temporary cluster, a script may show errors on purpose.
  const bool stops_on_error =
      !is_interactive_ &&
      flags_.stop_on_error.value_or(IsScript(flags_) && IsDataPersistent(ClusterModeOf(flags_)));
  while (!prompt_loop_.ending_signal()) {
    const InputLine input_line = input->ReadLine(shell);
    if (input_line.kind == InputLine::Kind::kEnd) return;
    if (input_line.kind == InputLine::Kind::kLine) {
      PrintIfError(session_file_.Load(&session_));  // other clients may have advanced the session
      const bool should_continue = shell->Execute(input_line.line, input, input_line.is_truncated);
      FinishCommand(*shell);
      const bool has_failed = shell->exit_status() != kOk || !was_session_saved_;
      if (!should_continue) return;
      if (has_failed && stops_on_error) {
        if (!flags_.stop_on_error && !prompt_loop_.ending_signal() && HasMoreLines(*input)) {
          PrintError(
              "the rest of the script was not run; --stop-on-error=false goes on after a failure");
        }
        return;
      }
    }
    if (is_interactive_) std::clearerr(stdout);  // Ctrl-C may have interrupted a write
    if (!IsStdoutWritable()) return;
  }
}

void CommandRunner::FinishCommand(const Shell& shell) {
  SaveSession();
  // If the watchdog has interrupted the command's output, the signal is still unread.
  if (shell.exit_status() != kOk || !IsStdoutWritable() || std::ferror(stderr) != 0) {
    prompt_loop_.TakeSignal();
  }
}

void CommandRunner::SaveSession() {
  const absl::Status save_status = session_file_.Save(&session_);
  was_session_saved_ = save_status.ok();
  PrintIfError(save_status);
}

}  // namespace tidemark::cli
