#include "client_cli/waiting_caller.h"

namespace tidemark::cli {
namespace {

// After this time the user is told what a call is waiting for.
constexpr Duration kSlow = Duration::Millis(1000);

}  // namespace

client::CallResult WaitingCaller::Await(uint64_t call) {
  const bool reports = on_slow_ != nullptr && !slow_call_;
  Time slow_at = reports ? Now() + kSlow : Time::Never();
  while (true) {
    if (std::optional<client::CallResult> result = calls_->TakeResult(call)) {
      return *std::move(result);
    }
    if (slow_call_ && HasEnded(*slow_call_)) {
      calls_->Cancel(call);
      continue;
    }
    switch (Wait(-1, slow_at)) {
      case PromptLoop::WakeReason::kInterrupted:
      case PromptLoop::WakeReason::kEnding:
        calls_->Cancel(call);
        break;
      case PromptLoop::WakeReason::kDeadline:
        slow_at = Time::Never();
        ReportSlow(call);
        break;
      case PromptLoop::WakeReason::kBackground:
      case PromptLoop::WakeReason::kReadable:
      case PromptLoop::WakeReason::kResumed:
        break;
    }
  }
}

bool WaitingCaller::WaitForEnd(uint64_t call, const Limit& limit) {
  calls_->Work();  // collect a reply that has already arrived, even if `limit` has passed
  while (!HasEnded(call) && Now() < limit()) {
    const PromptLoop::WakeReason woken = Wait(-1, limit());
    if (woken == PromptLoop::WakeReason::kInterrupted || woken == PromptLoop::WakeReason::kEnding)
      return false;
  }
  return true;
}

client::CallResult WaitingCaller::AwaitUntil(uint64_t call, const Limit& limit) {
  const bool interrupted = !WaitForEnd(call, limit);
  const bool times_out = !interrupted && !HasEnded(call);
  calls_->Cancel(call);
  client::CallResult result = Await(call);
  if (times_out) result.attempts.cancelled = false;
  return result;
}

bool WaitingCaller::IsStillSlowAt(Time time) {
  const uint64_t call = slow_call_.value();
  const bool has_waited = WaitForEnd(call, [time] { return time; });
  return has_waited && !interrupted_ && !HasEnded(call);
}

PromptLoop::WakeReason WaitingCaller::Wait(int fd, Time time) {
  const PromptLoop::WakeReason woken =
      interrupted_ ? PromptLoop::WakeReason::kInterrupted : prompt_loop_->Wait(fd, time);
  interrupted_ =
      woken == PromptLoop::WakeReason::kInterrupted || woken == PromptLoop::WakeReason::kEnding;
  return woken;
}

bool WaitingCaller::WaitFor(int fd, Time time) {
  while (true) {
    switch (Wait(fd, time)) {
      case PromptLoop::WakeReason::kInterrupted:
      case PromptLoop::WakeReason::kEnding:
        return false;
      case PromptLoop::WakeReason::kDeadline:
      case PromptLoop::WakeReason::kReadable:
        return true;
      case PromptLoop::WakeReason::kBackground:
      case PromptLoop::WakeReason::kResumed:
        break;
    }
  }
}

void WaitingCaller::ReportSlow(uint64_t call) {
  slow_call_ = call;
  on_slow_(calls_->core().AwaitedBy(call));
  slow_call_.reset();
}

}  // namespace tidemark::cli
