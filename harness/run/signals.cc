#include "harness/run/signals.h"

#include <atomic>
#include <csignal>
#include <initializer_list>

#include "common/process/interrupt.h"

namespace tidemark::run {
namespace {

std::atomic<int> caught_signal = 0;

void OnSignal(int number, siginfo_t* info, void* /*context*/) {
  caught_signal = number;
  NoteEndingSignal(number, info->si_code);
}

}  // namespace

void CatchSignals() {
  struct sigaction action = {};
  action.sa_flags = SA_SIGINFO | SA_RESTART;
  action.sa_sigaction = OnSignal;
  for (const int number : {SIGINT, SIGTERM, SIGQUIT}) sigaction(number, &action, nullptr);
  struct sigaction old_action = {};
  sigaction(SIGHUP, &action, &old_action);
  if (old_action.sa_handler == SIG_IGN) {
    std::signal(SIGHUP, SIG_IGN);  // keep ignoring it under nohup
  }
}

int CaughtSignal() { return caught_signal; }

}  // namespace tidemark::run
