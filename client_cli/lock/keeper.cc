#include "client_cli/lock/keeper.h"

#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>

#include "client_cli/exit_status.h"
#include "client_cli/lock/descendants.h"
#include "client_cli/output/printer.h"
#include "common/posix/descriptors.h"
#include "common/posix/signals.h"

namespace tidemark::cli {
namespace {

// The sigqueue value that marks signals from Keeper::Forward.
constexpr int kForwardMark = 0x746d6c6b;

void WriteRecord(int fd, const auto& record) {
  [[maybe_unused]] const ssize_t written = write(fd, &record, sizeof record);
}

bool ReadRecord(int fd, auto* record) { return read(fd, record, sizeof *record) == sizeof *record; }

CaughtSignal CaughtFrom(const signalfd_siginfo& info) {
  const bool is_forwarded = info.ssi_code == SI_QUEUE && info.ssi_int == kForwardMark;
  return {static_cast<int>(info.ssi_signo),
          is_forwarded ? CaughtSignal::Reach::kAllDescendants : CaughtSignal::Reach::kOnlyUs};
}

// Returns a descriptor from which each process reads its own signals. A signal that is ignored, as
// under `nohup`, stays ignored.
int TakeSignals(sigset_t* before) {
  signal(SIGCHLD, SIG_DFL);  // otherwise the command's status would be discarded
  const sigset_t broken_pipe = SignalSet({SIGPIPE});
  sigprocmask(SIG_BLOCK, &broken_pipe, before);
  return BlockAndOpenSignalFd(
      SignalSetUnlessIgnored({SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2}), 0);
}

// Forwards each signal that the parent reports, and adds whether it was sent to the whole process
// group. If so, the signal is already pending here, because Linux signals a group's newest member
// first.
[[noreturn]] void RunRelay(int from_parent, int to_keeper) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  for (const int number : {SIGTSTP, SIGTTIN, SIGTTOU}) signal(number, SIG_IGN);
  for (signalfd_siginfo info; ReadRecord(from_parent, &info);) {
    CaughtSignal caught = CaughtFrom(info);
    const sigset_t same = SignalSet({caught.number});
    const timespec at_once = {};
    siginfo_t own;
    if (sigtimedwait(&same, &own, &at_once) > 0 && own.si_code != SI_QUEUE &&
        own.si_pid == static_cast<pid_t>(info.ssi_pid)) {
      caught.reach = CaughtSignal::Reach::kProcessGroup;
    }
    WriteRecord(to_keeper, caught);
  }
  _exit(0);
}

// Forwards signals until `keeper` exits. Reaps any child, because as pid 1 this process inherits
// orphans.
void PassSignalsOnUntilEndOf(pid_t keeper, int signals, int to_relay) {
  while (true) {
    signalfd_siginfo info;
    if (ReadRecord(signals, &info) && info.ssi_signo != SIGCHLD) WriteRecord(to_relay, info);
    for (pid_t child = 0; (child = waitpid(-1, nullptr, WNOHANG)) > 0;) {
      if (child == keeper) return;
    }
  }
}

}  // namespace

int Keeper::Run(const std::function<LockExit(const Keeper&)>& body) {
  Keeper keeper;
  keeper.own_signals_ = TakeSignals(&keeper.original_mask_);
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  std::fflush(nullptr);
  Pipe to_relay, to_keeper, result;
  for (Pipe* pipe : {&to_relay, &to_keeper}) OrThrow(pipe->Open(), "cannot create a pipe");
  const pid_t relay = OrThrow(fork(), "cannot start a process");
  if (relay == 0) {
    to_relay.CloseWriteEnd();
    RunRelay(to_relay.read_end, to_keeper.write_end);
  }
  to_relay.CloseReadEnd();
  to_keeper.CloseWriteEnd();
  OrThrow(result.Open(), "cannot create a pipe");
  const pid_t pid = OrThrow(fork(), "cannot start a process");
  if (pid == 0) {
    to_relay.CloseWriteEnd();
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    keeper.from_relay_ = to_keeper.read_end;
    keeper.to_parent_ = result.write_end;
    keeper.Exit(body(keeper));
  }
  result.CloseWriteEnd();
  PassSignalsOnUntilEndOf(pid, keeper.own_signals_, to_relay.write_end);
  if (waitpid(relay, nullptr, WNOHANG) == 0) {
    kill(relay, SIGKILL);
    waitpid(relay, nullptr, 0);
  }
  LockExit exit;
  if (!ReadRecord(result.read_end, &exit)) {
    KillDescendants();
    PrintError("the process that keeps the lock has died; the command does not run any more");
    return kUnknown;
  }
  if (exit.signal != 0) {
    const sigset_t fatal = SignalSet({exit.signal});
    sigprocmask(SIG_UNBLOCK, &fatal, nullptr);
    raise(exit.signal);  // has no effect if this process is pid 1
  }
  return exit.status;
}

std::optional<CaughtSignal> Keeper::Wait(int timeout_ms) const {
  pollfd fds[] = {{from_relay_, POLLIN, 0}, {own_signals_, POLLIN, 0}};
  poll(fds, 2, timeout_ms);
  if (fds[0].revents != 0) {
    CaughtSignal caught;
    return ReadRecord(from_relay_, &caught) ? caught : CaughtSignal{SIGKILL};
  }
  signalfd_siginfo info;
  if (fds[1].revents == 0 || !ReadRecord(own_signals_, &info) || info.ssi_signo == SIGCHLD) {
    return std::nullopt;
  }
  return CaughtFrom(info);
}

void Keeper::Wake() { kill(getpid(), SIGCHLD); }

void Keeper::Exit(LockExit exit) const {
  std::fflush(stdout);
  WriteRecord(to_parent_, exit);
  _exit(0);
}

void Keeper::Forward(pid_t descendant, int number) {
  sigqueue(descendant, number, {.sival_int = kForwardMark});
  kill(descendant, SIGCONT);  // a stopped process would not handle the signal
}

}  // namespace tidemark::cli
