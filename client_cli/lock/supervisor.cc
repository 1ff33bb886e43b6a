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

#include "client_cli/exit_status.h"
#include "client_cli/lock/descendants.h"
#include "client_cli/output/printer.h"
#include "common/base/concat.h"
#include "common/posix/descriptors.h"

namespace tidemark::cli {
namespace {

// Polling is needed, because no event reports a machine suspend or a process becoming a daemon.
constexpr int kSupervisePollMs = 100;
// The exit statuses that a shell uses when it cannot run a command.
constexpr int kCannotExecute = 126;
constexpr int kNotFound = 127;

// Starts the job's process. Returns an errno, or 0 on success.
int Spawn(const Job& job, const sigset_t& mask, pid_t* pid) {
  std::vector<char*> words;
  for (const std::string& word : job.words) words.push_back(const_cast<char*>(word.c_str()));
  words.push_back(nullptr);
  std::vector<char*> variables;
  for (const std::string& one : job.variables) variables.push_back(const_cast<char*>(one.c_str()));
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view name(*entry, std::strcspn(*entry, "=") + 1);
    const auto replaces = [name](const std::string& one) { return one.starts_with(name); };
    if (std::ranges::none_of(job.variables, replaces)) variables.push_back(*entry);
  }
  variables.push_back(nullptr);
  Pipe errors;  // closed by a successful exec
  Pipe start;
  for (Pipe* pipe : {&errors, &start}) OrThrow(pipe->Open(), "cannot create a pipe");
  const pid_t keeper = getpid();
  *pid = OrThrow(fork(), "cannot start a process");
  int error = 0;
  if (*pid == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    // Wait until the parent has left this process group, so that a signal to the group cannot stop
    // or kill the parent.
    start.CloseWriteEnd();
    if (read(start.read_end, &error, 1) != 0 || getppid() != keeper) _exit(kCannotExecute);
    signal(SIGXFSZ, SIG_DFL);  // undo the inherited SIG_IGN
    sigprocmask(SIG_SETMASK, &mask, nullptr);
    execvpe(words.front(), words.data(), variables.data());
    error = errno;
    [[maybe_unused]] const ssize_t written = write(errors.write_end, &error, sizeof error);
    _exit(kCannotExecute);
  }
  signal(SIGTSTP, SIG_IGN);  // after setsid, `fg` could not resume this process
  // Move to a new session, not just a new process group. Otherwise Ctrl-Z would stop the command
  // even if no shell could resume it.
  setsid();
  if (job.must_end()) kill(*pid, SIGKILL);
  start.CloseWriteEnd();
  errors.CloseWriteEnd();
  if (read(errors.read_end, &error, sizeof error) > 0) waitpid(*pid, nullptr, 0);
  return error;
}

void EndDescendants(std::chrono::milliseconds grace) {
  const auto deadline = std::chrono::steady_clock::now() + grace;
  for (const pid_t pid : Descendants()) Keeper::Forward(pid, SIGTERM);
  while (ReapChildren() && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
  KillDescendants();
}

class Supervisor {
 public:
  JobResult Run(const Job& job, const Keeper& keeper) {
    if (const int error = Spawn(job, keeper.original_mask(), &command_); error != 0) {
      return {.exit = {error == ENOENT ? kNotFound : kCannotExecute},
              .problem = Concat("cannot start ", job.words.front(), ": ", std::strerror(error))};
    }
    while (!job.must_end()) {
      if (!Reap() || OnlyDaemonsAreLeft()) return {CommandExit()};
      SignalMissedOrphans();
      ReportSurvivors();
      const std::optional<CaughtSignal> caught = keeper.Wait(kSupervisePollMs);
      if (caught && caught->number == SIGKILL) {
        KillDescendants();
        return {{kSignalled + SIGKILL}};
      }
      if (caught) PassOn(*caught);
    }
    EndDescendants(job.grace);
    return {.was_ended = true};
  }

 private:
  // Reaps exited children, and returns whether any child is left.
  bool Reap() {
    while (true) {
      int status = 0;
      const pid_t child = waitpid(-1, &status, WNOHANG);
      if (child <= 0) return child == 0;
      if (child == command_ && !status_) status_ = status;
    }
  }

  int FatalSignal() const { return status_ && WIFSIGNALED(*status_) ? WTERMSIG(*status_) : 0; }

  LockExit CommandExit() const {
    if (FatalSignal() == 0) return {WEXITSTATUS(status_.value_or(0))};
    return {kSignalled + FatalSignal(), FatalSignal() == SIGINT ? SIGINT : 0};
  }

  // Whether the command has exited normally and uninterrupted, and all remaining descendants are in
  // other sessions. A child that forks and exits during this check cannot cause a wrong `true`,
  // because it stays listed until it is reaped.
  bool OnlyDaemonsAreLeft() const {
    if (!status_ || is_interrupted_ || FatalSignal() != 0) return false;
    const std::vector<pid_t> left = Descendants();
    return !left.empty() &&
           std::ranges::none_of(left, [this](pid_t pid) { return getsid(pid) == session_; });
  }

  void PassOn(const CaughtSignal& caught) {
    is_interrupted_ |= caught.number != SIGUSR1 && caught.number != SIGUSR2;
    if (caught.reach == CaughtSignal::Reach::kAllDescendants) return;
    last_ = caught;
    signalled_.clear();
    SignalRest();
  }

  void SignalRest() {
    for (const pid_t pid : Descendants(signalled_)) {
      signalled_.insert(pid);
      const bool has_it =
          last_.reach == CaughtSignal::Reach::kProcessGroup && getpgid(pid) == group_;
      if (!has_it) Keeper::Forward(pid, last_.number);
    }
  }

  // If the last signal killed the command, sends it to the descendants that have not received it. A
  // script may have started a process just after the signal was forwarded.
  void SignalMissedOrphans() {
    if (FatalSignal() != 0 && FatalSignal() == last_.number) SignalRest();
  }

  // Lists processes that outlive an interrupted command, such as background jobs that ignore
  // Ctrl-C.
  void ReportSurvivors() {
    constexpr int kQuietPolls = 1'000 / kSupervisePollMs;
    if (!status_ || (!is_interrupted_ && FatalSignal() == 0) || ++polls_after_end_ != kQuietPolls)
      return;
    std::string pids;
    for (const pid_t pid : Descendants()) ConcatTo(&pids, " ", pid);
    if (!pids.empty()) PrintError("keeping the lock until these processes have ended:" + pids);
  }

  // The original process group and session, which this process leaves in Spawn.
  const pid_t group_ = getpgrp();
  const pid_t session_ = getsid(0);
  pid_t command_ = 0;
  std::optional<int> status_;  // the command's status from waitpid, once it has exited
  bool is_interrupted_ = false;
  int64_t polls_after_end_ = 0;
  CaughtSignal last_;
  std::set<pid_t> signalled_;  // the processes that have received the signal `last_`
};

}  // namespace

JobResult Supervise(const Job& job, const Keeper& keeper) { return Supervisor().Run(job, keeper); }

}  // namespace tidemark::cli
