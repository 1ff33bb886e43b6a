#include "harness/run/signals.h"

#include <atomic>
#include <csignal>
#include <initializer_list>

namespace tidemark::run {
namespace {

std::atomic<int> caught_signal = 0;

void NoteSignal(int number) { caught_signal = number; }

}  // namespace

void CatchSignals() {
  for (const int number : {SIGINT, SIGTERM, SIGQUIT}) std::signal(number, NoteSignal);
  if (std::signal(SIGHUP, NoteSignal) == SIG_IGN) std::signal(SIGHUP, SIG_IGN);  // under nohup
}

int CaughtSignal() { return caught_signal; }

}  // namespace tidemark::run
