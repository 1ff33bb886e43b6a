#include "client_cli/lock/keeper.h"

#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>

#include "client_cli/lock/descendants.h"
#include "client_cli/output/exit_status.h"
#include "client_cli/output/printer.h"
#include "common/posix/descriptors.h"
#include "common/posix/signals.h"

namespace tidemark::cli {
namespace {

// The sigqueue value that marks signals from LockKeeper::ForwardSignal.
constexpr int kForwardedSignalTag = 0x746d6c6b;

void WriteRecord(int fd, const auto& record) {
  [[maybe_unused]] const ssize_t written = write(fd, &record, sizeof record);
}

bool ReadRecord(int fd, auto* record) { return read(fd, record, sizeof *record) == sizeof *record; }

CaughtSignal ToCaughtSignal(const signalfd_siginfo& info) {
  const bool is_forwarded = info.ssi_code == SI_QUEUE && info.ssi_int == kForwardedSignalTag;
  return {static_cast<int>(info.ssi_signo), is_forwarded
                                                ? CaughtSignal::Recipients::kAllDescendants
                                                : CaughtSignal::Recipients::kOnlyThisProcess};
}

// Returns a descriptor from which each process reads its own signals. A signal that is ignored, as
// under `nohup`, stays ignored.
int BlockSignalsAndOpenFd(sigset_t* old_mask) {
  signal(SIGCHLD, SIG_DFL);  // otherwise the command's status would be discarded
  const sigset_t broken_pipe = SignalSet({SIGPIPE});
  sigprocmask(SIG_BLOCK, &broken_pipe, old_mask);
  return BlockAndOpenSignalFd(
      SignalSetUnlessIgnored({SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2}), 0);
}

// Forwards each signal that the parent reports, and adds whether it was sent to the whole process
// group. If so, the signal is already pending here, because Linux signals a group's newest member
// first.
[[noreturn]] void RunRelay(int from_parent, int to_keeper) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  for (const int signal_number : {SIGTSTP, SIGTTIN, SIGTTOU}) signal(signal_number, SIG_IGN);
  for (signalfd_siginfo info; ReadRecord(from_parent, &info);) {
    CaughtSignal caught_signal = ToCaughtSignal(info);
    const sigset_t signal_set = SignalSet({caught_signal.signal_number});
    const timespec no_wait = {};
    siginfo_t received;
    if (sigtimedwait(&signal_set, &received, &no_wait) > 0 && received.si_code != SI_QUEUE &&
        received.si_pid == static_cast<pid_t>(info.ssi_pid)) {
      caught_signal.recipients = CaughtSignal::Recipients::kProcessGroup;
    }
    WriteRecord(to_keeper, caught_signal);
  }
  _exit(0);
}

// Forwards signals until `keeper_pid` exits. Reaps any child, because as pid 1 this process
// inherits orphans.
void ForwardSignalsUntilExit(pid_t keeper_pid, int signal_fd, int to_relay) {
  while (true) {
    signalfd_siginfo info;
    if (ReadRecord(signal_fd, &info) && info.ssi_signo != SIGCHLD) WriteRecord(to_relay, info);
    for (pid_t child = 0; (child = waitpid(-1, nullptr, WNOHANG)) > 0;) {
      if (child == keeper_pid) return;
    }
  }
}

}  // namespace

int LockKeeper::Run(const std::function<LockExit(const LockKeeper&)>& body) {
  LockKeeper keeper;
  keeper.signal_fd_ = BlockSignalsAndOpenFd(&keeper.original_mask_);
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  std::fflush(nullptr);
  Pipe to_relay, to_keeper, exit_pipe;
  for (Pipe* pipe : {&to_relay, &to_keeper}) OrThrow(pipe->Open(), "cannot create a pipe");
  const pid_t relay_pid = OrThrow(fork(), "cannot start a process");
  if (relay_pid == 0) {
    to_relay.CloseWriteEnd();
    RunRelay(to_relay.read_end, to_keeper.write_end);
  }
  to_relay.CloseReadEnd();
  to_keeper.CloseWriteEnd();
  OrThrow(exit_pipe.Open(), "cannot create a pipe");
  const pid_t keeper_pid = OrThrow(fork(), "cannot start a process");
  if (keeper_pid == 0) {
    to_relay.CloseWriteEnd();
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    keeper.from_relay_fd_ = to_keeper.read_end;
    keeper.to_parent_fd_ = exit_pipe.write_end;
    keeper.Exit(body(keeper));
  }
  exit_pipe.CloseWriteEnd();
  ForwardSignalsUntilExit(keeper_pid, keeper.signal_fd_, to_relay.write_end);
  if (waitpid(relay_pid, nullptr, WNOHANG) == 0) {
    kill(relay_pid, SIGKILL);
    waitpid(relay_pid, nullptr, 0);
  }
  LockExit exit;
  if (!ReadRecord(exit_pipe.read_end, &exit)) {
    KillDescendants();
    PrintError("the process that keeps the lock has died; the command does not run any more");
    return kOutcomeUnknown;
  }
  if (exit.signal != 0) {
    const sigset_t fatal = SignalSet({exit.signal});
    sigprocmask(SIG_UNBLOCK, &fatal, nullptr);
    raise(exit.signal);  // has no effect if this process is pid 1
  }
  return exit.status;
}

std::optional<CaughtSignal> LockKeeper::WaitForSignal(int timeout_ms) const {
  pollfd fds[] = {{from_relay_fd_, POLLIN, 0}, {signal_fd_, POLLIN, 0}};
  poll(fds, 2, timeout_ms);
  if (fds[0].revents != 0) {
    CaughtSignal caught_signal;
    return ReadRecord(from_relay_fd_, &caught_signal) ? caught_signal : CaughtSignal{SIGKILL};
  }
  signalfd_siginfo info;
  if (fds[1].revents == 0 || !ReadRecord(signal_fd_, &info) || info.ssi_signo == SIGCHLD) {
    return std::nullopt;
  }
  return ToCaughtSignal(info);
}

void LockKeeper::Wake() { kill(getpid(), SIGCHLD); }

void LockKeeper::Exit(LockExit exit) const {
  std::fflush(stdout);
  WriteRecord(to_parent_fd_, exit);
  _exit(0);
}

void LockKeeper::ForwardSignal(pid_t descendant, int signal_number) {
  sigqueue(descendant, signal_number, {.sival_int = kForwardedSignalTag});
  kill(descendant, SIGCONT);  // a stopped process would not handle the signal
}

}  // namespace tidemark::cli
