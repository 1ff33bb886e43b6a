#include "client_cli/terminal/signals.h"

#include <signal.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "client_cli/terminal/output_watchdog.h"
#include "common/base/assert.h"
#include "common/process/interrupt.h"

namespace tidemark::cli {
namespace {

bool IsIgnored(int signal) {
  struct sigaction action = {};
  TM_ASSERT(sigaction(signal, nullptr, &action) == 0);
  return action.sa_handler == SIG_IGN;
}

}  // namespace

Signals::Signals() {
  sigset_t taken;
  sigemptyset(&taken);
  for (const int signal : {SIGINT, SIGTERM, SIGHUP, SIGCONT}) {
    if (!IsIgnored(signal)) sigaddset(&taken, signal);
  }
  TM_ASSERT(sigprocmask(SIG_BLOCK, &taken, nullptr) == 0);
  fd_ = signalfd(-1, &taken, SFD_NONBLOCK | SFD_CLOEXEC);
  if (fd_ < 0) {
    throw std::system_error(errno, std::generic_category(),
                            "cannot create a file descriptor for signals");
  }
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
