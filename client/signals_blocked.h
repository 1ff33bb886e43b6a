// The library starts its threads with all signals blocked, so that signals reach the application's
// threads.
#ifndef TIDEMARK_CLIENT_SIGNALS_BLOCKED_H_
#define TIDEMARK_CLIENT_SIGNALS_BLOCKED_H_

#include <signal.h>

#include "common/base/assert.h"

namespace tidemark::client {

// Blocks all signals in the current thread for this object's lifetime. Threads started meanwhile
// inherit the mask.
class SignalsBlocked {
 public:
  SignalsBlocked() {
    sigset_t all;
    sigfillset(&all);
    TM_ASSERT(pthread_sigmask(SIG_SETMASK, &all, &before_) == 0);
  }
  ~SignalsBlocked() { TM_ASSERT(pthread_sigmask(SIG_SETMASK, &before_, nullptr) == 0); }
  SignalsBlocked(const SignalsBlocked&) = delete;
  SignalsBlocked& operator=(const SignalsBlocked&) = delete;

 private:
  sigset_t before_;
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_SIGNALS_BLOCKED_H_
