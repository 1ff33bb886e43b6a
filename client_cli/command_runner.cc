#include "client_cli/command_runner.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <memory>
#include <random>
#include <utility>
#include <vector>

#include "client/routing/routing.h"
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

Mode ModeOf(const Flags& flags) {
  if (!flags.connect.empty()) return Mode::kRemote;
  if (!flags.data_dir.empty()) return Mode::kKept;
  return flags.replayable ? Mode::kReplayable : Mode::kLocal;
}

bool KeepsData(Mode mode) { return mode == Mode::kRemote || mode == Mode::kKept; }

std::vector<std::string> LinesOf(const std::vector<std::string>& scripts) {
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

void Warn(const absl::Status& status) {
  if (!status.ok()) PrintError(MessageOf(status));
}

}  // namespace

absl::Status BeginSession(const Flags& flags, SessionFile* file, client::SessionState* session) {
  absl::Status loaded = file->Begin(session);
  if (!loaded.ok() || flags.session.empty()) return loaded;
  // Apply --session after the file, so that it wins if the file is from another cluster.
  const absl::StatusOr<client::Seen> seen = client::ParseToken(flags.session);
  if (seen.ok()) session->TakeOver(*seen);
  return seen.status();
}

int CannotStart(std::string_view why, ExitStatus status) {
  PrintError(why);
  return status;
}

Conversation::Conversation(const Flags& flags, NodeLinks* nodes, size_t count, Signals* signals)
    : flags_(flags),
      interactive_(HasCommandsOnStdin(flags) && IsTerminal(STDIN_FILENO) &&
                   IsTerminal(STDOUT_FILENO)),
      session_file_(flags.session_file),
      calls_(nodes, count),
      prompt_loop_(&calls_, signals, /*interrupt_ends=*/!interactive_),
      caller_(&calls_, &prompt_loop_) {
  if (nodes->is_remote()) calls_.core().UseRouting(flags.route, std::random_device()());
}

int Conversation::Run(ClusterControl* cluster, Duration timeout,
                      std::optional<Duration> request_timeout, bool resumed) {
  if (const absl::Status begun = BeginSession(flags_, &session_file_, &session_); !begun.ok()) {
    return CannotStart(MessageOf(begun), kUsage);
  }
  if (!flags_.session.empty()) KeepSession();
  if (client::Routing* const routing = calls_.core().routing()) {
    // Mark the endpoints that did not answer at startup as failed, so the first command does not
    // wait for them.
    const Time now = calls_.Now();
    for (size_t i = 0; i < cluster->first(); ++i) {
      routing->router().Failed(i, now, client::Router::Failure::kBroken, now);
    }
  }
  ShellOptions options;
  options.format = FormatOfResults();
  options.raw = flags_.raw;
  options.trace = flags_.trace;
  options.mode = ModeOf(flags_);
  options.any_program = !flags_.node.empty();
  options.resumed = resumed;
  options.node_program = flags_.node;
  options.has_session_file = session_file_.is_used();
  options.fail_on_missing = flags_.fail_on_missing;
  options.stale_if_error = flags_.stale_if_error;
  options.commands_from_stdin = HasCommandsOnStdin(flags_);
  options.terminal = interactive_ && !flags_.json;
  options.has_prompt = interactive_;
  options.one_command = !flags_.command.empty();
  options.watched = IsTerminal(STDERR_FILENO);
  options.timeout = timeout;
  if (flags_.timeout_ms) options.change_timeout = Duration::Millis(*flags_.timeout_ms);
  options.request_timeout = request_timeout;
  options.on_late_answer = [this] { KeepSession(); };
  // Save the session before printing a reply, because a program that reads the output may start
  // another client at once. The save at the end of the command reports any error.
  options.on_answer = [this] { session_file_.Save(&session_).IgnoreError(); };
  Shell shell(options, &session_, cluster, &caller_);
  if (options.mode != Mode::kRemote) {
    shell.AwaitLeader();
    if (shell.has_plain_nodes() && !session_.seen()) session_.SetIndex(cluster->KeptIndex());
    if (options.terminal) shell.SuggestFirstSteps();
  }
  const int status = flags_.command.empty() ? RunInput(&shell) : RunCommand(&shell);
  if (shell.has_plain_nodes()) Warn(cluster->KeepIndex(session_.index()));
  // Lost output gives kFailed, unless a command has changed a cluster that outlives the client.
  std::fflush(stdout);
  if (!StdoutHasReader() && shell.has_changed() && KeepsData(options.mode))
    return std::max<int>(status, kUnknown);
  if (status != kOk || session_kept_) return status;
  // The session could not be saved. If a command has changed the cluster, do not return kFailed,
  // which would tell a script that a retry is safe.
  return shell.has_changed() ? kUnknown : kFailed;
}

OutputFormat Conversation::FormatOfResults() const {
  if (flags_.json) return OutputFormat::kJson;
  const bool for_program = !flags_.command.empty() && !IsTerminal(STDOUT_FILENO);
  return for_program || flags_.raw ? OutputFormat::kBare : OutputFormat::kText;
}

int Conversation::RunCommand(Shell* shell) {
  std::vector<Word> words;
  for (const std::string& word : flags_.command) words.push_back({word});
  shell->Execute(std::move(words));
  FinishCommand(*shell);
  return prompt_loop_.ending_signal() ? kSignalled + *prompt_loop_.ending_signal()
                                      : shell->status();
}

int Conversation::RunInput(Shell* shell) {
  std::unique_ptr<LineSource> input;
  if (interactive_) {
    input = std::make_unique<TerminalInput>(&prompt_loop_, HistoryPath());
  } else if (!flags_.scripts.empty()) {
    input = std::make_unique<PlainInput>(LinesOf(flags_.scripts));
  } else {
    input = std::make_unique<PlainInput>(&prompt_loop_);
  }
  Converse(input.get(), shell);
  if (prompt_loop_.ending_signal()) return kSignalled + *prompt_loop_.ending_signal();
  if (const std::string why = input->failure(); !why.empty()) {
    PrintError("stdin cannot be read: " + why);
    return std::max(shell->status(), kFailed);
  }
  return shell->status();
}

void Conversation::Converse(LineSource* input, Shell* shell) {
  // On a temporary cluster, a script may show errors on purpose.
  const bool stops_on_error =
      !interactive_ && flags_.stop_on_error.value_or(IsScript(flags_) && KeepsData(ModeOf(flags_)));
  while (!prompt_loop_.ending_signal()) {
    const Input next = input->Next(shell);
    if (next.kind == Input::Kind::kEnd) return;
    if (next.kind == Input::Kind::kLine) {
      Warn(session_file_.Load(&session_));  // other clients may have advanced the session
      const bool continues = shell->Execute(next.line, input, next.is_cut);
      FinishCommand(*shell);
      const bool failed = shell->status() != kOk || !session_kept_;
      if (!continues) return;
      if (failed && stops_on_error) {
        if (!flags_.stop_on_error && !prompt_loop_.ending_signal() && HasMoreLines(*input)) {
          PrintError(
              "the rest of the script was not run; --stop-on-error=false goes on after a failure");
        }
        return;
      }
    }
    if (interactive_) std::clearerr(stdout);  // Ctrl-C may have interrupted a write
    if (!StdoutHasReader()) return;
  }
}

void Conversation::FinishCommand(const Shell& shell) {
  KeepSession();
  // If the watchdog has interrupted the command's output, the signal is still unread.
  if (shell.status() != kOk || !StdoutHasReader() || std::ferror(stderr) != 0)
    prompt_loop_.TakeSignal();
}

void Conversation::KeepSession() {
  const absl::Status saved = session_file_.Save(&session_);
  session_kept_ = saved.ok();
  Warn(saved);
}

}  // namespace tidemark::cli
