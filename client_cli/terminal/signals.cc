#include "client_cli/terminal/signals.h"

#include <signal.h>
#include <unistd.h>

#include "client_cli/terminal/output_watchdog.h"
#include "common/posix/signals.h"
#include "common/process/interrupt.h"

namespace tidemark::cli {

Signals::Signals() {
  const sigset_t handled = SignalSetUnlessIgnored({SIGINT, SIGTERM, SIGHUP, SIGCONT});
  fd_ = BlockAndOpenSignalFd(handled, SFD_NONBLOCK);
}

Signals::~Signals() {
  while (TakeNext()) RecordAsEndingSignal();
  close(fd_);
}

std::optional<int> Signals::TakeNext() {
  signalfd_siginfo info;
  if (read(fd_, &info, sizeof info) != sizeof info) return std::nullopt;
  last_signal_number_ = static_cast<int>(info.ssi_signo);
  last_signal_code_ = info.ssi_code;
  return last_signal_number_;
}

void Signals::RecordAsEndingSignal() const {
  NoteEndingSignal(last_signal_number_, last_signal_code_);
  if (last_signal_number_ != SIGCONT) AlertOutputWatchdog();
}

}  // namespace tidemark::cli
