#include "common/process/interrupt.h"

#include <pthread.h>

#include <atomic>
#include <csignal>

namespace tidemark {
namespace {

std::atomic<bool> interrupted_at_terminal = false;

}  // namespace

void NoteEndingSignal(int number, int code) {
  if (number == SIGINT && code == SI_KERNEL) interrupted_at_terminal = true;
}

int DieIfInterrupted(int status) {
  if (!interrupted_at_terminal) return status;
  std::signal(SIGINT, SIG_DFL);
  sigset_t interrupt;
  sigemptyset(&interrupt);
  sigaddset(&interrupt, SIGINT);
  pthread_sigmask(SIG_UNBLOCK, &interrupt, nullptr);
  std::raise(SIGINT);
  return 128 + SIGINT;
}

}  // namespace tidemark
