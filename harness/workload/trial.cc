#include "harness/workload/trial.h"

#include <algorithm>

#include "common/base/concat.h"
#include "harness/check/report.h"

namespace tidemark::workload {

std::string Seconds(Duration span) {
  const int64_t hundredths = span.ToMillis() / 10;
  return Concat(hundredths / 100, ".", hundredths / 10 % 10, hundredths % 10, " s");
}

Trial::Trial(Workload workload, Transport* transport)
    : workload_(workload), transport_(*transport), clients_(transport) {
  transport_.on_reply = [this](const Reply& reply) {
    const Call* const call = clients_.Hear(reply);
    if (call != nullptr && call->served) ++served_;
  };
}

Trial::~Trial() = default;

bool Trial::Until(const std::function<bool()>& done, Duration limit) {
  const Time end = Now() + limit;
  while (!over()) {
    if (done()) return true;
    if (Now() >= end) break;
    if (Now() >= next_check_) Judge();
    transport_.Pass(std::min(end, clients_.NextDeadline()));
    clients_.Expire();
    on_progress();
  }
  return false;
}

void Trial::Pass(Duration span) {
  Until([] { return false; }, span);
}

bool Trial::Await(const Call& call, Duration limit) {
  Until([&call] { return !call.open(); }, limit);
  return call.ok;
}

// Checks the history and schedules the next periodic check. Checks block message delivery, so the
// periodic ones are spaced to use at most a tenth of the time.
void Trial::Judge() {
  if (judged_ == served_ || violated()) return;
  constexpr size_t kLongHistory = 200;
  if (in_batches_ && judged_ >= kLongHistory && served_ < judged_ + judged_ / 8) return;
  const Time began = Now();
  Check(200'000);
  next_check_ = Now() + std::max(Duration::Millis(10), (Now() - began) * 10);
}

Result Trial::Finish() {
  clients_.GiveUp();
  if (!violated()) Check(check::CheckOptions().steps);
  return {workload_,          transport_.names(), clients_.calls(),
          clients_.history(), transport_.trace(), transport_.world().faults(),
          violations_,        unjudged_,          notes_};
}

void Trial::Check(uint64_t steps) {
  judged_ = served_;
  check::CheckOptions options;
  options.search = workload_ == Workload::kLinKv;
  options.steps = steps;
  violations_.clear();
  unjudged_.clear();
  for (check::Violation& violation : check::CheckHistory(clients_.history(), options)) {
    if (violation.check == "unknown") {
      unjudged_ = std::move(violation.text);
    } else {
      violations_.push_back(std::move(violation));
    }
  }
}

}  // namespace tidemark::workload
