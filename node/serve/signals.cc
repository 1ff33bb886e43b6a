#include "node/serve/signals.h"

#include <unistd.h>

#include <csignal>

#include "common/posix/signals.h"

namespace tidemark::net {
namespace {

sigset_t HandledSignals() { return SignalSet({SIGTERM, SIGINT, SIGHUP}); }

}  // namespace

Signals::Signals() : fd_(BlockAndOpenSignalFd(HandledSignals(), SFD_NONBLOCK)) {}
Signals::~Signals() { close(fd_); }

std::optional<Signals::Command> Signals::NextCommand() {
  signalfd_siginfo signal;
  if (read(fd_, &signal, sizeof signal) != sizeof signal) return std::nullopt;
  return signal.ssi_signo == SIGHUP ? Command::kReload : Command::kStop;
}

bool Signals::StopIsPending() {
  sigset_t pending;
  sigpending(&pending);
  return sigismember(&pending, SIGTERM) == 1 || sigismember(&pending, SIGINT) == 1;
}

void Signals::ExitOnStop() {
  Block();
  for (const int number : {SIGTERM, SIGINT}) std::signal(number, [](int) { _exit(0); });
  const sigset_t stop_signals = SignalSet({SIGTERM, SIGINT});
  pthread_sigmask(SIG_UNBLOCK, &stop_signals, nullptr);
}

void Signals::Block() {
  const sigset_t signals = HandledSignals();
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
}

void Signals::ExitAfter(std::chrono::seconds delay) {
  std::signal(SIGALRM, [](int) { _exit(0); });
  alarm(static_cast<unsigned>(delay.count()));
}

}  // namespace tidemark::net
