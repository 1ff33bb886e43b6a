#include "client_cli/terminal/prompt_loop.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <vector>

namespace tidemark::cli {
namespace {

// Uses ppoll for its finer resolution. With poll, a message due in one millisecond could take two.
void PollUntil(std::vector<pollfd>* fds, Duration max_wait) {
  constexpr int64_t kMaxUs = 60'000'000;
  const int64_t us = std::clamp<int64_t>(max_wait.us, 0, kMaxUs);
  const timespec timeout = {us / 1'000'000, us % 1'000'000 * 1000};
  if (ppoll(fds->data(), fds->size(), &timeout, nullptr) > 0) return;
  for (pollfd& fd : *fds) fd.revents = 0;
}

// In the background of its controlling terminal, reading from that would stop the process.
bool MayReadTerminal() {
  const pid_t foreground = tcgetpgrp(STDIN_FILENO);
  return foreground < 0 ? errno == ENOTTY : foreground == getpgrp();
}

}  // namespace

PromptLoop::WakeReason PromptLoop::Wait(int fd, Time deadline) {
  while (true) {
    if (ending_signal_) return WakeReason::kSessionEnding;
    if (background_->DoPendingWork()) return WakeReason::kBackgroundEvent;
    const bool buffers_type_ahead = fd < 0 && type_ahead_ != nullptr && MayReadTerminal();
    std::vector<pollfd> fds = {{signals_->fd(), POLLIN, 0},
                               {buffers_type_ahead ? STDIN_FILENO : fd, POLLIN, 0}};
    background_->AppendPollFds(&fds);
    const Time until = std::min(deadline, background_->NextDeadline());
    PollUntil(&fds, until == Time::Never() ? Duration::Millis(60'000) : until - background_->Now());
    // Check for signals first, since readable input may have been typed after a Ctrl-C.
    if (fds[0].revents != 0 || fds[1].revents != 0) {
      if (const std::optional<WakeReason> wake_reason = TakeSignal()) return *wake_reason;
    }
    if (buffers_type_ahead && fds[1].revents != 0) type_ahead_->BufferInput();
    if (background_->DoPendingWork()) return WakeReason::kBackgroundEvent;
    if (!buffers_type_ahead && fds[1].revents != 0) return WakeReason::kReadable;
    if (background_->Now() >= deadline) return WakeReason::kDeadline;
  }
}

std::optional<PromptLoop::WakeReason> PromptLoop::TakeSignal() {
  std::optional<int> signal = signals_->TakeNext();
  if (!signal) return std::nullopt;
  if (*signal == SIGCONT) return WakeReason::kResumed;
  if (*signal == SIGINT && !interrupt_ends_session_) {
    if (type_ahead_ != nullptr) type_ahead_->DiscardInput();
    return WakeReason::kInterrupted;
  }
  signals_->RecordAsEndingSignal();
  ending_signal_ = *signal;
  return WakeReason::kSessionEnding;
}

}  // namespace tidemark::cli
