// Blocks signals, and receives them through a file descriptor.
#ifndef TIDEMARK_COMMON_POSIX_SIGNALS_H_
#define TIDEMARK_COMMON_POSIX_SIGNALS_H_

#include <signal.h>
#include <sys/signalfd.h>

#include <initializer_list>

namespace tidemark {

sigset_t SignalSet(std::initializer_list<int> numbers);
// Leaves out the signals that the process ignores, as under `nohup`.
sigset_t SignalSetUnlessIgnored(std::initializer_list<int> numbers);

// Returns a descriptor from which these signals can be read while they are blocked, or -1. `flags`
// is 0 or SFD_NONBLOCK.
int OpenSignalFd(const sigset_t& signals, int flags);
// Blocks the signals in this thread, and returns such a descriptor or throws std::system_error.
int BlockAndOpenSignalFd(const sigset_t& signals, int flags, sigset_t* mask_before = nullptr);

// Blocks this thread's signals for the object's lifetime, except those of faults and of profilers.
// A thread that is started meanwhile inherits the mask, and so takes no signal from other threads.
class SignalsBlocked {
 public:
  SignalsBlocked();
  ~SignalsBlocked();
  SignalsBlocked(const SignalsBlocked&) = delete;
  SignalsBlocked& operator=(const SignalsBlocked&) = delete;

 private:
  sigset_t mask_before_;
};

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_POSIX_SIGNALS_H_
