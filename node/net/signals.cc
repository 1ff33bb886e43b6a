#include "node/net/signals.h"

#include <sys/signalfd.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <initializer_list>
#include <system_error>

namespace tidemark::net {
namespace {

sigset_t SetOf(std::initializer_list<int> numbers) {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : numbers) sigaddset(&signals, number);
  return signals;
}

sigset_t HandledSignals() { return SetOf({SIGTERM, SIGINT, SIGHUP}); }

int BlockAndOpen() {
  Signals::Block();
  const sigset_t signals = HandledSignals();
  const int fd = signalfd(-1, &signals, SFD_NONBLOCK | SFD_CLOEXEC);
  if (fd < 0) throw std::system_error(errno, std::generic_category(), "no descriptor for signals");
  return fd;
}

}  // namespace

Signals::Signals() : fd_(BlockAndOpen()) {}
Signals::~Signals() { close(fd_); }

std::optional<Signals::Command> Signals::Next() {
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
  const sigset_t stops = SetOf({SIGTERM, SIGINT});
  pthread_sigmask(SIG_UNBLOCK, &stops, nullptr);
}

void Signals::Block() {
  const sigset_t signals = HandledSignals();
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
}

void Signals::ExitAfter(std::chrono::seconds time) {
  std::signal(SIGALRM, [](int) { _exit(0); });
  alarm(static_cast<unsigned>(time.count()));
}

}  // namespace tidemark::net
