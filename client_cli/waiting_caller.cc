#include "client_cli/waiting_caller.h"

namespace tidemark::cli {
namespace {

// After this time the user is told what a call is waiting for.
constexpr Duration kSlow = Duration::Millis(1000);

}  // namespace

client::CallResult WaitingCaller::Await(uint64_t call) {
  const bool reports = on_slow_ != nullptr && !reporting_slow_;
  Time slow_at = reports ? Now() + kSlow : Time::Never();
  while (true) {
    if (std::optional<client::CallResult> result = calls_->TakeResult(call)) {
      return *std::move(result);
    }
    if (!reporting_slow_ && std::exchange(interrupted_, false)) {
      calls_->Cancel(call);
      continue;
    }
    switch (pump_->Wait(-1, slow_at)) {
      case Pump::Woken::kInterrupted:
      case Pump::Woken::kEnding:
        interrupted_ = reporting_slow_;
        calls_->Cancel(call);
        break;
      case Pump::Woken::kDeadline:
        slow_at = Time::Never();
        ReportSlow(call);
        break;
      case Pump::Woken::kBackground:
      case Pump::Woken::kReadable:
      case Pump::Woken::kResumed:
        break;
    }
  }
}

bool WaitingCaller::WaitFor(int fd, Time time) {
  while (true) {
    switch (pump_->Wait(fd, time)) {
      case Pump::Woken::kInterrupted:
      case Pump::Woken::kEnding:
        return false;
      case Pump::Woken::kDeadline:
      case Pump::Woken::kReadable:
        return true;
      case Pump::Woken::kBackground:
      case Pump::Woken::kResumed:
        break;
    }
  }
}

void WaitingCaller::ReportSlow(uint64_t call) {
  reporting_slow_ = true;
  on_slow_(calls_->core().AwaitedBy(call));
  reporting_slow_ = false;
}

}  // namespace tidemark::cli
