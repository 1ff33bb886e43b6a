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
#include "client_cli/command_runner.h"
#include "client_cli/exit_status.h"
#include "client_cli/lock/descendants.h"
#include "client_cli/lock/keeper.h"
#include "client_cli/lock/supervisor.h"
#include "client_cli/output/printer.h"
#include "client_cli/parse/line.h"
#include "client_cli/remote/remote_session.h"
#include "client_cli/session_file.h"
#include "client_cli/terminal/output_watchdog.h"
#include "common/base/concat.h"
#include "common/base/mutex.h"
#include "common/base/status_text.h"

namespace tidemark::cli {
namespace {

ExitStatus ExitStatusOf(const client::Failure& failure) {
  if (failure.kind == client::Failure::Kind::kMisconfigured) return kUsage;
  return failure.kind == client::Failure::Kind::kUnavailable ? kUnreachable : kFailed;
}

// Returns the delay between SIGTERM and SIGKILL. The client treats the lock as lost when a tenth of
// its TTL remains. The command gets at most half of that remainder to exit.
std::chrono::milliseconds GraceFor(std::chrono::milliseconds ttl) {
  return std::min(ttl / 20, std::chrono::milliseconds(5'000));
}

// A thread that handles signals until the lock is acquired, and prints why the wait is long.
class WaitMonitor {
 public:
  WaitMonitor(const Keeper& keeper, const std::string& name)
      : thread_([this, &keeper, name] { Run(keeper, name); }) {}
  ~WaitMonitor() { Stop(); }

  client::LockWait hooks() {
    return {[this](const std::string& why) {
              const MutexLock lock(mutex_);
              why_ = why;
            },
            [this] { return signal_ != 0; }};
  }

  // Stops the thread. Returns how to exit if a signal has arrived.
  std::optional<LockExit> Stop() {
    stops_ = true;
    Keeper::Wake();
    if (thread_.joinable()) thread_.join();
    return signal_ == 0 ? std::nullopt : std::optional(ExitBySignal());
  }

 private:
  using Clock = std::chrono::steady_clock;
  static constexpr std::chrono::seconds kQuietTime{1};
  // How long to wait for the cluster's first reply, and for undoing the lock's write after a
  // signal.
  static constexpr std::chrono::seconds kPatience{3};
  static constexpr int kPollMs = 200;

  LockExit ExitBySignal() const { return {kSignalled + signal_, signal_}; }

  void Run(const Keeper& keeper, const std::string& name) {
    StartOutputWatchdog(keeper.signals_fd());
    const Clock::time_point begun = Clock::now();
    std::string said;
    while (!stops_ && signal_ == 0) {
      const Clock::duration waited = Clock::now() - begun;
      const std::string why = Why(waited);
      if (waited >= kQuietTime && std::exchange(said, why) != why) {
        PrintError(Concat("waiting for the lock ", name, ": ", why));
      }
      if (const std::optional<CaughtSignal> caught = keeper.Wait(kPollMs)) signal_ = caught->number;
    }
    for (const Clock::time_point deadline = Clock::now() + kPatience; !stops_;) {
      if (Clock::now() >= deadline) keeper.Exit(ExitBySignal());
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
    }
  }

  std::string Why(Clock::duration waited) {
    const MutexLock lock(mutex_);
    return why_.empty() && waited >= kPatience ? "the cluster has not answered yet" : why_;
  }

  Mutex mutex_;
  std::string why_ TM_GUARDED_BY(mutex_);
  std::atomic<int> signal_ = 0;
  std::atomic<bool> stops_ = false;
  std::thread thread_;
};

LockExit HoldAndRun(const LockAndRun& command, client::Session session, const Printer& out,
                    const Keeper& keeper, WaitMonitor* monitor,
                    const std::function<absl::Status(const std::string& token)>& keep_session) {
  const client::LockOptions options{command.ttl, command.max_wait,
                                    [](const std::string& /*why*/) { Keeper::Wake(); }};
  client::LockResult locked = session.Lock(command.name, options, monitor->hooks());
  if (const std::optional<LockExit> signalled = monitor->Stop()) return *signalled;
  if (const auto* failure = std::get_if<client::Failure>(&locked)) {
    out.ReportError(failure->reason.empty() ? "not_locked" : failure->reason,
                    failure->text + "; the command was not started", {});
    if (failure->reason == "lock_held" && command.conflict_exit_code) {
      return {static_cast<int>(*command.conflict_exit_code)};
    }
    return {ExitStatusOf(*failure)};
  }
  auto& held = std::get<client::HeldLock>(locked);
  if (const absl::Status kept = keep_session(session.token()); !kept.ok()) {
    out.ReportError("cannot_write", MessageOf(kept) + "; the command was not started", {});
    return {kFailed};
  }
  const JobResult result =
      Supervise({.words = command.words,
                 .variables = {Concat("TIDEMARK_FENCING_TOKEN=", held.fencing_token()),
                               Concat("TIDEMARK_SESSION_TOKEN=", session.token())},
                 .must_end = [&held] { return held.lost(); },
                 .grace = GraceFor(options.ttl)},
                keeper);
  if (!result.problem.empty()) out.ReportError("cannot_start", result.problem, {});
  const std::string loss = held.Release();
  if (loss.empty() || !result.problem.empty()) return result.exit;
  out.ReportError(
      "lock_lost",
      Concat("the lock ", command.name, " may have been lost: ", loss,
             result.was_ended ? "; the command was ended"
                              : Concat("; the command's status was ", result.exit.status)),
      {});
  return {kUnknown};
}

LockExit ConnectAndRun(const Flags& flags, const LockAndRun& command, const Printer& out,
                       const Keeper& keeper) {
  StartOutputWatchdog(keeper.signals_fd());
  WaitMonitor monitor(keeper, command.name);
  const absl::StatusOr<client::Options> options = ClientOptionsOf(flags);
  if (!options.ok()) return {CannotStart(MessageOf(options.status()), kUsage)};
  client::SessionState state;
  SessionFile file(flags.session_file);
  if (const absl::Status begun = BeginSession(flags, &file, &state); !begun.ok()) {
    return {CannotStart(MessageOf(begun), kUsage)};
  }
  const std::optional<client::Seen> before = state.seen();
  client::Client client(*options, flags.token_file, flags.route);
  // Save the session, so that clients started by the command see the writes of earlier lock
  // holders.
  const auto keep_session = [&](const std::string& token) {
    const absl::StatusOr<client::Seen> seen = client::ParseToken(token);
    if (!seen.ok()) return seen.status();
    state.Merge(*seen, before);
    return file.Save(&state);
  };
  return HoldAndRun(
      command,
      before ? client.ContinueSession(client::ToText(*before)).value() : client.NewSession(), out,
      keeper, &monitor, keep_session);
}

}  // namespace

int RunUnderLock(const Flags& flags) {
  const Printer out(flags.json ? OutputFormat::kJson : OutputFormat::kBare, /*terminal=*/false);
  std::vector<Word> words;
  for (const std::string& word : flags.command) words.push_back({word});
  const Line line = ParseLine(std::move(words), Mode::kRemote);
  if (!line.command.ok()) {
    out.ReportError("syntax", MessageOf(line.command.status()), {});
    return kUsage;
  }
  if (!CanFindDescendants()) {
    return CannotStart("lock needs /proc to find the processes of its command: mount it", kUsage);
  }
  return Keeper::Run([&](const Keeper& keeper) {
    return ConnectAndRun(flags, std::get<LockAndRun>(*line.command), out, keeper);
  });
}

}  // namespace tidemark::cli
