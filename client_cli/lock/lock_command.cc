#include "client_cli/lock/lock_command.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include "client/client.h"
#include "client/session_state.h"
#include "client/token.h"
#include "client_cli/lock/descendants.h"
#include "client_cli/lock/keeper.h"
#include "client_cli/lock/supervisor.h"
#include "client_cli/output/exit_status.h"
#include "client_cli/output/printer.h"
#include "client_cli/parse/line.h"
#include "client_cli/remote/remote_session.h"
#include "client_cli/session/session_file.h"
#include "client_cli/shell/command_runner.h"
#include "client_cli/terminal/output_watchdog.h"
#include "common/base/concat.h"
#include "common/base/mutex.h"
#include "common/base/status_text.h"

namespace tidemark::cli {
namespace {

ExitStatus ExitStatusOf(const client::Failure& failure) {
  if (failure.kind == client::Failure::Kind::kMisconfigured) return kUsageError;
  return failure.kind == client::Failure::Kind::kUnavailable ? kUnreachable : kFailed;
}

// Returns the delay between SIGTERM and SIGKILL. The client treats the lock as lost when a tenth of
// its TTL remains. The command gets at most half of that remainder to exit.
std::chrono::milliseconds KillGracePeriod(std::chrono::milliseconds ttl) {
  return std::min(ttl / 20, std::chrono::milliseconds(5'000));
}

// A thread that handles signals until the lock is acquired, and prints why the wait is long.
class LockWaitMonitor {
 public:
  LockWaitMonitor(const LockKeeper& keeper, const std::string& name)
      : thread_([this, &keeper, name] { Run(keeper, name); }) {}
  ~LockWaitMonitor() { Stop(); }

  client::LockWait hooks() {
    return {[this](const std::string& reason) {
              const MutexLock lock(mutex_);
              blocked_reason_ = reason;
            },
            [this] { return caught_signal_ != 0; }};
  }

  // Stops the thread. Returns how to exit if a signal has arrived.
  std::optional<LockExit> Stop() {
    should_stop_ = true;
    LockKeeper::Wake();
    if (thread_.joinable()) thread_.join();
    return caught_signal_ == 0 ? std::nullopt : std::optional(ExitBySignal());
  }

 private:
  using Clock = std::chrono::steady_clock;
  static constexpr std::chrono::seconds kDelayBeforeReport{1};
  // How long to wait for the cluster's first reply, and for undoing the lock's write after a
  // signal.
  static constexpr std::chrono::seconds kClusterReplyTimeout{3};
  static constexpr int kPollIntervalMs = 200;

  LockExit ExitBySignal() const { return {kSignalExitBase + caught_signal_, caught_signal_}; }

  void Run(const LockKeeper& keeper, const std::string& name) {
    StartOutputWatchdog(keeper.signals_fd());
    const Clock::time_point started_at = Clock::now();
    std::string reported_reason;
    while (!should_stop_ && caught_signal_ == 0) {
      const Clock::duration waited = Clock::now() - started_at;
      const std::string reason = BlockedReason(waited);
      if (waited >= kDelayBeforeReport && std::exchange(reported_reason, reason) != reason) {
        PrintError(Concat("waiting for the lock ", name, ": ", reason));
      }
      if (const std::optional<CaughtSignal> caught_signal = keeper.WaitForSignal(kPollIntervalMs)) {
        caught_signal_ = caught_signal->signal_number;
      }
    }
    for (const Clock::time_point deadline = Clock::now() + kClusterReplyTimeout; !should_stop_;) {
      if (Clock::now() >= deadline) keeper.Exit(ExitBySignal());
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
    }
  }

  std::string BlockedReason(Clock::duration waited) {
    const MutexLock lock(mutex_);
    return blocked_reason_.empty() && waited >= kClusterReplyTimeout
               ? "the cluster has not answered yet"
               : blocked_reason_;
  }

  Mutex mutex_;
  std::string blocked_reason_ TM_GUARDED_BY(mutex_);
  std::atomic<int> caught_signal_ = 0;
  std::atomic<bool> should_stop_ = false;
  std::thread thread_;
};

LockExit AcquireLockAndRun(
    const LockAndRun& command, client::Session session, const Printer& out,
    const LockKeeper& keeper, LockWaitMonitor* monitor,
    const std::function<absl::Status(const std::string& token)>& save_session) {
  const client::LockOptions options{command.ttl, command.max_wait,
                                    [](const std::string& /*reason*/) { LockKeeper::Wake(); }};
  client::LockResult lock_result = session.Lock(command.name, options, monitor->hooks());
  if (const std::optional<LockExit> signal_exit = monitor->Stop()) return *signal_exit;
  if (const auto* failure = std::get_if<client::Failure>(&lock_result)) {
    out.ReportError(failure->reason.empty() ? "not_locked" : failure->reason,
                    failure->text + "; the command was not started", {});
    if (failure->reason == "lock_held" && command.conflict_exit_code) {
      return {static_cast<int>(*command.conflict_exit_code)};
    }
    return {ExitStatusOf(*failure)};
  }
  auto& lock = std::get<client::HeldLock>(lock_result);
  if (const absl::Status save_status = save_session(session.token()); !save_status.ok()) {
    out.ReportError("cannot_write", MessageOf(save_status) + "; the command was not started", {});
    return {kFailed};
  }
  const JobResult result =
      Supervise({.argv = command.argv,
                 .environment = {Concat("TIDEMARK_FENCING_TOKEN=", lock.fencing_token()),
                                 Concat("TIDEMARK_SESSION_TOKEN=", session.token())},
                 .should_terminate = [&lock] { return lock.lost(); },
                 .grace_period = KillGracePeriod(options.ttl)},
                keeper);
  if (!result.start_error.empty()) out.ReportError("cannot_start", result.start_error, {});
  const std::string loss_reason = lock.Release();
  if (loss_reason.empty() || !result.start_error.empty()) return result.exit;
  out.ReportError(
      "lock_lost",
      Concat("the lock ", command.name, " may have been lost: ", loss_reason,
             result.was_terminated ? "; the command was ended"
                                   : Concat("; the command's status was ", result.exit.status)),
      {});
  return {kOutcomeUnknown};
}

LockExit ConnectAndRun(const Flags& flags, const LockAndRun& command, const Printer& out,
                       const LockKeeper& keeper) {
  StartOutputWatchdog(keeper.signals_fd());
  LockWaitMonitor monitor(keeper, command.name);
  const absl::StatusOr<client::Options> options = ClientOptionsOf(flags);
  if (!options.ok()) return {ReportStartFailure(MessageOf(options.status()), kUsageError)};
  client::SessionState session_state;
  SessionFile session_file(flags.session_file);
  if (const absl::Status load_status = LoadInitialSession(flags, &session_file, &session_state);
      !load_status.ok()) {
    return {ReportStartFailure(MessageOf(load_status), kUsageError)};
  }
  const std::optional<client::SessionPosition> initial_position = session_state.position();
  client::Client client(*options, flags.token_file, flags.route);
  // Save the session, so that clients started by the command see the writes of earlier lock
  // holders.
  const auto save_session = [&](const std::string& token) {
    const absl::StatusOr<client::SessionPosition> position = client::ParseToken(token);
    if (!position.ok()) return position.status();
    session_state.Merge(*position, initial_position);
    return session_file.Save(&session_state);
  };
  return AcquireLockAndRun(command,
                           initial_position
                               ? client.ContinueSession(client::ToText(*initial_position)).value()
                               : client.NewSession(),
                           out, keeper, &monitor, save_session);
}

}  // namespace

int RunUnderLock(const Flags& flags) {
  const Printer out(flags.json ? OutputFormat::kJson : OutputFormat::kBare,
                    /*is_interactive=*/false);
  std::vector<Word> words;
  for (const std::string& word : flags.command) words.push_back({word});
  const ParsedLine line = ParseLine(std::move(words), ClusterMode::kRemote);
  if (!line.command.ok()) {
    out.ReportError("syntax", MessageOf(line.command.status()), {});
    return kUsageError;
  }
  if (!CanFindDescendants()) {
    return ReportStartFailure("lock needs /proc to find the processes of its command: mount it",
                              kUsageError);
  }
  return LockKeeper::Run([&](const LockKeeper& keeper) {
    return ConnectAndRun(flags, std::get<LockAndRun>(*line.command), out, keeper);
  });
}

}  // namespace tidemark::cli
