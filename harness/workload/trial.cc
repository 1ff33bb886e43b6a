#include "harness/workload/trial.h"

#include <algorithm>

#include "common/base/concat.h"
#include "harness/check/report.h"

namespace tidemark::workload {

std::string FormatSeconds(Duration duration) {
  const int64_t hundredths = duration.ToMillis() / 10;
  return Concat(hundredths / 100, ".", hundredths / 10 % 10, hundredths % 10, " s");
}

Trial::Trial(Workload workload, Transport* transport)
    : workload_(workload), transport_(*transport), clients_(transport) {
  transport_.on_reply = [this](const Reply& reply) {
    const Call* const call = clients_.OnReply(reply);
    if (call != nullptr && call->was_served) ++served_count_;
  };
}

Trial::~Trial() = default;

bool Trial::RunUntil(const std::function<bool()>& is_done, Duration limit) {
  const Time deadline = Now() + limit;
  while (!is_over()) {
    if (is_done()) return true;
    if (Now() >= deadline) break;
    if (Now() >= next_check_at_) MaybeCheckHistory();
    transport_.AdvanceTime(std::min(deadline, clients_.NextDeadline()));
    clients_.ProcessTimeouts();
    on_progress();
  }
  return false;
}

void Trial::AdvanceTime(Duration duration) {
  RunUntil([] { return false; }, duration);
}

bool Trial::AwaitCall(const Call& call, Duration limit) {
  RunUntil([&call] { return !call.is_pending(); }, limit);
  return call.succeeded;
}

// Checks the history and schedules the next periodic check. Checks block message delivery, so the
// periodic ones are spaced to use at most a tenth of the time.
void Trial::MaybeCheckHistory() {
  if (last_checked_served_count_ == served_count_ || has_violation()) return;
  constexpr size_t kLongHistorySize = 200;
  if (checks_in_batches_ && last_checked_served_count_ >= kLongHistorySize &&
      served_count_ < last_checked_served_count_ + last_checked_served_count_ / 8) {
    return;
  }
  const Time started_at = Now();
  RunChecker(200'000);
  next_check_at_ = Now() + std::max(Duration::Millis(10), (Now() - started_at) * 10);
}

TrialResult Trial::Finish() {
  clients_.AbandonPending();
  if (!has_violation()) RunChecker(check::CheckOptions().max_search_steps);
  return {workload_,          transport_.node_names(), clients_.calls(),
          clients_.history(), transport_.trace(),      transport_.world().faults(),
          violations_,        no_verdict_reason_,      notes_};
}

void Trial::RunChecker(uint64_t max_steps) {
  last_checked_served_count_ = served_count_;
  check::CheckOptions options;
  // The session guarantees suffice to judge writes and ryw_reads.
  options.search_for_order =
      workload_ == Workload::kLinKv || std::ranges::any_of(clients_.calls(), [](const Call& call) {
        return call.function != check::Function::kWrite &&
               call.function != check::Function::kRywRead;
      });
  options.max_search_steps = max_steps;
  violations_.clear();
  no_verdict_reason_.clear();
  for (check::Violation& violation : check::CheckHistory(clients_.history(), options)) {
    if (violation.check == "unknown") {
      no_verdict_reason_ = std::move(violation.text);
    } else {
      violations_.push_back(std::move(violation));
    }
  }
}

}  // namespace tidemark::workload
