#include "client_cli/lock/supervisor.h"

#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <optional>
#include <set>
#include <string_view>
#include <thread>

#include "client_cli/lock/descendants.h"
#include "client_cli/output/exit_status.h"
#include "client_cli/output/printer.h"
#include "common/base/concat.h"
#include "common/posix/descriptors.h"

namespace tidemark::cli {
namespace {

// Polling is needed, because no event reports a machine suspend or a process becoming a daemon.
constexpr int kSupervisePollMs = 100;
// The exit statuses that a shell uses when it cannot run a command.
constexpr int kExitCannotExecute = 126;
constexpr int kExitNotFound = 127;

// Starts the job's process. Returns an errno, or 0 on success.
int Spawn(const Job& job, const sigset_t& mask, pid_t* pid) {
  std::vector<char*> argv;
  for (const std::string& word : job.argv) argv.push_back(const_cast<char*>(word.c_str()));
  argv.push_back(nullptr);
  std::vector<char*> environment;
  for (const std::string& variable : job.environment) {
    environment.push_back(const_cast<char*>(variable.c_str()));
  }
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view name(*entry, std::strcspn(*entry, "=") + 1);
    const auto has_same_name = [name](const std::string& variable) {
      return variable.starts_with(name);
    };
    if (std::ranges::none_of(job.environment, has_same_name)) environment.push_back(*entry);
  }
  environment.push_back(nullptr);
  Pipe error_pipe;  // closed by a successful exec
  Pipe start_pipe;
  for (Pipe* pipe : {&error_pipe, &start_pipe}) OrThrow(pipe->Open(), "cannot create a pipe");
  const pid_t keeper_pid = getpid();
  *pid = OrThrow(fork(), "cannot start a process");
  int error = 0;
  if (*pid == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    // Wait until the parent has left this process group, so that a signal to the group cannot stop
    // or kill the parent.
    start_pipe.CloseWriteEnd();
    if (read(start_pipe.read_end, &error, 1) != 0 || getppid() != keeper_pid) {
      _exit(kExitCannotExecute);
    }
    signal(SIGXFSZ, SIG_DFL);  // undo the inherited SIG_IGN
    sigprocmask(SIG_SETMASK, &mask, nullptr);
    execvpe(argv.front(), argv.data(), environment.data());
    error = errno;
    [[maybe_unused]] const ssize_t written = write(error_pipe.write_end, &error, sizeof error);
    _exit(kExitCannotExecute);
  }
  signal(SIGTSTP, SIG_IGN);  // after setsid, `fg` could not resume this process
  // Move to a new session, not just a new process group. Otherwise Ctrl-Z would stop the command
  // even if no shell could resume it.
  setsid();
  if (job.should_terminate()) kill(*pid, SIGKILL);
  start_pipe.CloseWriteEnd();
  error_pipe.CloseWriteEnd();
  if (read(error_pipe.read_end, &error, sizeof error) > 0) waitpid(*pid, nullptr, 0);
  return error;
}

void TerminateDescendants(std::chrono::milliseconds grace_period) {
  const auto deadline = std::chrono::steady_clock::now() + grace_period;
  for (const pid_t pid : FindDescendants()) LockKeeper::ForwardSignal(pid, SIGTERM);
  while (ReapChildren() && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
  KillDescendants();
}

class Supervisor {
 public:
  JobResult Run(const Job& job, const LockKeeper& keeper) {
    if (const int error = Spawn(job, keeper.original_mask(), &command_pid_); error != 0) {
      return {.exit = {error == ENOENT ? kExitNotFound : kExitCannotExecute},
              .start_error = Concat("cannot start ", job.argv.front(), ": ", std::strerror(error))};
    }
    while (!job.should_terminate()) {
      if (!ReapExitedChildren() || OnlyDaemonsAreLeft()) return {CommandExit()};
      SignalMissedOrphans();
      ReportSurvivors();
      const std::optional<CaughtSignal> caught_signal = keeper.WaitForSignal(kSupervisePollMs);
      if (caught_signal && caught_signal->signal_number == SIGKILL) {
        KillDescendants();
        return {{kSignalExitBase + SIGKILL}};
      }
      if (caught_signal) ForwardSignal(*caught_signal);
    }
    TerminateDescendants(job.grace_period);
    return {.was_terminated = true};
  }

 private:
  // Reaps exited children, and returns whether any child is left.
  bool ReapExitedChildren() {
    while (true) {
      int status = 0;
      const pid_t child = waitpid(-1, &status, WNOHANG);
      if (child <= 0) return child == 0;
      if (child == command_pid_ && !wait_status_) wait_status_ = status;
    }
  }

  int FatalSignal() const {
    return wait_status_ && WIFSIGNALED(*wait_status_) ? WTERMSIG(*wait_status_) : 0;
  }

  LockExit CommandExit() const {
    if (FatalSignal() == 0) return {WEXITSTATUS(wait_status_.value_or(0))};
    return {kSignalExitBase + FatalSignal(), FatalSignal() == SIGINT ? SIGINT : 0};
  }

  // Whether the command has exited normally and uninterrupted, and all remaining descendants are in
  // other sessions. A child that forks and exits during this check cannot cause a wrong `true`,
  // because it stays listed until it is reaped.
  bool OnlyDaemonsAreLeft() const {
    if (!wait_status_ || is_interrupted_ || FatalSignal() != 0) return false;
    const std::vector<pid_t> descendants = FindDescendants();
    return !descendants.empty() && std::ranges::none_of(descendants, [this](pid_t pid) {
      return getsid(pid) == original_session_;
    });
  }

  void ForwardSignal(const CaughtSignal& caught_signal) {
    is_interrupted_ |=
        caught_signal.signal_number != SIGUSR1 && caught_signal.signal_number != SIGUSR2;
    if (caught_signal.recipients == CaughtSignal::Recipients::kAllDescendants) return;
    last_signal_ = caught_signal;
    signalled_pids_.clear();
    SignalRemainingDescendants();
  }

  void SignalRemainingDescendants() {
    for (const pid_t pid : FindDescendants(signalled_pids_)) {
      signalled_pids_.insert(pid);
      const bool has_received_signal =
          last_signal_.recipients == CaughtSignal::Recipients::kProcessGroup &&
          getpgid(pid) == original_group_;
      if (!has_received_signal) LockKeeper::ForwardSignal(pid, last_signal_.signal_number);
    }
  }

  // If the last signal killed the command, sends it to the descendants that have not received it. A
  // script may have started a process just after the signal was forwarded.
  void SignalMissedOrphans() {
    if (FatalSignal() != 0 && FatalSignal() == last_signal_.signal_number) {
      SignalRemainingDescendants();
    }
  }

  // Lists processes that outlive an interrupted command, such as background jobs that ignore
  // Ctrl-C.
  void ReportSurvivors() {
    constexpr int kPollsBeforeReport = 1'000 / kSupervisePollMs;
    if (!wait_status_ || (!is_interrupted_ && FatalSignal() == 0) ||
        ++polls_since_exit_ != kPollsBeforeReport) {
      return;
    }
    std::string pids;
    for (const pid_t pid : FindDescendants()) ConcatTo(&pids, " ", pid);
    if (!pids.empty()) PrintError("keeping the lock until these processes have ended:" + pids);
  }

  // The original process group and session, which this process leaves in Spawn.
  const pid_t original_group_ = getpgrp();
  const pid_t original_session_ = getsid(0);
  pid_t command_pid_ = 0;
  std::optional<int> wait_status_;  // the command's status from waitpid, once it has exited
  bool is_interrupted_ = false;
  int64_t polls_since_exit_ = 0;
  CaughtSignal last_signal_;
  std::set<pid_t> signalled_pids_;  // the processes that have received `last_signal_`
};

}  // namespace

JobResult Supervise(const Job& job, const LockKeeper& keeper) {
  return Supervisor().Run(job, keeper);
}

}  // namespace tidemark::cli
