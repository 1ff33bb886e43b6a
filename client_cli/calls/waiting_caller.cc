#include "client_cli/calls/waiting_caller.h"

namespace tidemark::cli {
namespace {

// After this time the user is told what a call is waiting for.
constexpr Duration kSlowCallThreshold = Duration::Millis(1000);

}  // namespace

client::CallResult WaitingCaller::Await(uint64_t call_id) {
  const bool should_report = on_slow_call_ != nullptr && !slow_call_id_;
  Time slow_at = should_report ? Now() + kSlowCallThreshold : Time::Never();
  while (true) {
    if (std::optional<client::CallResult> result = call_driver_->TakeResult(call_id)) {
      return *std::move(result);
    }
    if (slow_call_id_ && HasEnded(*slow_call_id_)) {
      call_driver_->Cancel(call_id);
      continue;
    }
    switch (WaitForEvent(-1, slow_at)) {
      case PromptLoop::WakeReason::kInterrupted:
      case PromptLoop::WakeReason::kSessionEnding:
        call_driver_->Cancel(call_id);
        break;
      case PromptLoop::WakeReason::kDeadline:
        slow_at = Time::Never();
        ReportSlowCall(call_id);
        break;
      case PromptLoop::WakeReason::kBackgroundEvent:
      case PromptLoop::WakeReason::kReadable:
      case PromptLoop::WakeReason::kResumed:
        break;
    }
  }
}

bool WaitingCaller::WaitForCallEnd(uint64_t call_id, const DeadlineFunction& deadline) {
  // Collect a reply that has already arrived, even if `deadline` has passed.
  call_driver_->DoPendingWork();
  while (!HasEnded(call_id) && Now() < deadline()) {
    const PromptLoop::WakeReason wake_reason = WaitForEvent(-1, deadline());
    if (wake_reason == PromptLoop::WakeReason::kInterrupted ||
        wake_reason == PromptLoop::WakeReason::kSessionEnding) {
      return false;
    }
  }
  return true;
}

client::CallResult WaitingCaller::AwaitUntil(uint64_t call_id, const DeadlineFunction& deadline) {
  const bool was_interrupted = !WaitForCallEnd(call_id, deadline);
  const bool has_timed_out = !was_interrupted && !HasEnded(call_id);
  call_driver_->Cancel(call_id);
  client::CallResult result = Await(call_id);
  if (has_timed_out) result.attempts.was_cancelled = false;
  return result;
}

bool WaitingCaller::IsStillSlowAt(Time time) {
  const uint64_t call_id = slow_call_id_.value();
  const bool has_waited = WaitForCallEnd(call_id, [time] { return time; });
  return has_waited && !is_interrupted_ && !HasEnded(call_id);
}

PromptLoop::WakeReason WaitingCaller::WaitForEvent(int fd, Time time) {
  const PromptLoop::WakeReason wake_reason =
      is_interrupted_ ? PromptLoop::WakeReason::kInterrupted : prompt_loop_->Wait(fd, time);
  is_interrupted_ = wake_reason == PromptLoop::WakeReason::kInterrupted ||
                    wake_reason == PromptLoop::WakeReason::kSessionEnding;
  return wake_reason;
}

bool WaitingCaller::WaitForFdOrDeadline(int fd, Time time) {
  while (true) {
    switch (WaitForEvent(fd, time)) {
      case PromptLoop::WakeReason::kInterrupted:
      case PromptLoop::WakeReason::kSessionEnding:
        return false;
      case PromptLoop::WakeReason::kDeadline:
      case PromptLoop::WakeReason::kReadable:
        return true;
      case PromptLoop::WakeReason::kBackgroundEvent:
      case PromptLoop::WakeReason::kResumed:
        break;
    }
  }
}

void WaitingCaller::ReportSlowCall(uint64_t call_id) {
  slow_call_id_ = call_id;
  on_slow_call_(call_driver_->core().PendingEndpointsOf(call_id));
  slow_call_id_.reset();
}

}  // namespace tidemark::cli
