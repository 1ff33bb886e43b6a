#include "common/posix/signals.h"

#include "common/posix/descriptors.h"

namespace tidemark {

sigset_t SignalSet(std::initializer_list<int> numbers) {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : numbers) sigaddset(&signals, number);
  return signals;
}

sigset_t SignalSetUnlessIgnored(std::initializer_list<int> numbers) {
  sigset_t signals = SignalSet(numbers);
  for (const int number : numbers) {
    struct sigaction action = {};
    sigaction(number, nullptr, &action);
    if (action.sa_handler == SIG_IGN) sigdelset(&signals, number);
  }
  return signals;
}

int OpenSignalFd(const sigset_t& signals, int flags) {
  return signalfd(-1, &signals, flags | SFD_CLOEXEC);
}

int BlockAndOpenSignalFd(const sigset_t& signals, int flags, sigset_t* mask_before) {
  pthread_sigmask(SIG_BLOCK, &signals, mask_before);
  return OrThrow(OpenSignalFd(signals, flags), "cannot create a file descriptor for signals");
}

SignalsBlocked::SignalsBlocked() {
  sigset_t signals;
  sigfillset(&signals);
  // A fault whose signal is blocked kills the process without its handler. A profiler would count
  // this thread's time for another thread.
  for (const int number : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS, SIGPROF}) {
    sigdelset(&signals, number);
  }
  pthread_sigmask(SIG_BLOCK, &signals, &mask_before_);
}

SignalsBlocked::~SignalsBlocked() { pthread_sigmask(SIG_SETMASK, &mask_before_, nullptr); }

}  // namespace tidemark
