#include "client_cli/terminal/signals.h"

#include <signal.h>
#include <unistd.h>

#include "client_cli/terminal/output_watchdog.h"
#include "common/posix/signals.h"
#include "common/process/interrupt.h"

namespace tidemark::cli {

Signals::Signals() {
  const sigset_t taken = SignalSetUnlessIgnored({SIGINT, SIGTERM, SIGHUP, SIGCONT});
  fd_ = BlockAndOpenSignalFd(taken, SFD_NONBLOCK);
}

Signals::~Signals() {
  while (Take()) NoteEnd();
  close(fd_);
}

std::optional<int> Signals::Take() {
  signalfd_siginfo info;
  if (read(fd_, &info, sizeof info) != sizeof info) return std::nullopt;
  last_number_ = static_cast<int>(info.ssi_signo);
  last_code_ = info.ssi_code;
  return last_number_;
}

void Signals::NoteEnd() const {
  NoteEndingSignal(last_number_, last_code_);
  if (last_number_ != SIGCONT) AlertOutputWatchdog();
}

}  // namespace tidemark::cli
