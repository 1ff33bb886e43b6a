#include "client_cli/terminal/bracketed_paste.h"

#include <signal.h>
#include <unistd.h>

#include <cerrno>
#include <string_view>

#include "common/posix/terminal.h"

namespace tidemark::cli {
namespace {

void SetPasteMode(bool on) {
  const pid_t foreground = tcgetpgrp(STDOUT_FILENO);
  if (foreground > 0 && foreground != getpgrp()) return;  // another program owns the terminal
  const std::string_view sequence = on ? "\033[?2004h" : "\033[?2004l";
  [[maybe_unused]] const ssize_t written = write(STDOUT_FILENO, sequence.data(), sequence.size());
}

// Handles SIGTSTP. Disables bracketed paste first, since some shells would read the markers as
// text.
void StopWithoutPasteMode(int /*signal*/) {
  const int saved_errno = errno;
  SetPasteMode(false);
  signal(SIGTSTP, SIG_DFL);
  sigset_t stop;
  sigemptyset(&stop);
  sigaddset(&stop, SIGTSTP);
  sigprocmask(SIG_UNBLOCK, &stop, nullptr);
  raise(SIGTSTP);
  signal(SIGTSTP, StopWithoutPasteMode);
  SetPasteMode(true);
  errno = saved_errno;
}

}  // namespace

BracketedPaste::BracketedPaste() : is_supported_(UnderstandsEscapes(STDOUT_FILENO)) {
  if (!is_supported_) return;
  previous_stop_handler_ = signal(SIGTSTP, StopWithoutPasteMode);
  if (previous_stop_handler_ == SIG_IGN) signal(SIGTSTP, SIG_IGN);
  SetPasteMode(true);
}

BracketedPaste::~BracketedPaste() {
  if (!is_supported_) return;
  signal(SIGTSTP, previous_stop_handler_);
  SetPasteMode(false);
}

void BracketedPaste::Reenable() const {
  if (is_supported_) SetPasteMode(true);
}

}  // namespace tidemark::cli
