#include "node/server/reply_budget.h"

#include <algorithm>
#include <cstdint>

namespace tidemark::server {
namespace {

// While other request classes are active, scans, long polls and feeds to read replicas are each
// throttled to about 1/kThrottleFactor of the time.
constexpr int64_t kThrottleFactor = 3;
// A request class counts as active for this long after its last work.
constexpr Duration kActivityWindow = Duration::Millis(100);
// The slowest assumed rate of sending replies. The time between two steps may include idle time, so
// a step is charged at most the time that its replies would take at this rate.
constexpr size_t kMinBytesPerMicrosecond = 250;

bool MayBeThrottled(RequestClass request_class) {
  switch (request_class) {
    case RequestClass::kRead:
    case RequestClass::kWrite:
      return false;
    case RequestClass::kChanges:
    case RequestClass::kScan:
    case RequestClass::kFeed:
      break;
  }
  return true;
}

}  // namespace

// Resets the budgets, and throttles expensive request classes while others are active. A write
// needs several steps, so writes would be very slow if each step also spent milliseconds on a scan.
void ReplyBudget::BeginStep(Time now) {
  const Time last_step_at = now_;
  now_ = now;
  if (!interleaves_inputs_) return Refill(RequestClass::kRead);
  for (const RequestClass request_class : kRequestClasses) {
    ClassBudget& budget = budgets_[request_class];
    if (budget.spent_bytes > 0) budget.last_active_at = last_step_at;
    if (budget.spent_bytes >= bytes_per_step_) {
      const Duration max_cost{static_cast<int64_t>(budget.spent_bytes / kMinBytesPerMicrosecond)};
      budget.throttled_until =
          last_step_at + std::min(now - last_step_at, max_cost) * kThrottleFactor;
      ++budget.exhausted_steps;
    }
    budget.spent_bytes = 0;
  }
  for (const RequestClass request_class : kRequestClasses) {
    ClassBudget& budget = budgets_[request_class];
    budget.is_throttled = MayBeThrottled(request_class) && now < budget.throttled_until &&
                          IsOtherClassActive(request_class);
  }
}

bool ReplyBudget::IsOtherClassActive(RequestClass request_class) const {
  return std::ranges::any_of(kRequestClasses, [&](RequestClass other_class) {
    const std::optional<Time>& active_at = budgets_[other_class].last_active_at;
    return other_class != request_class && active_at && now_ < *active_at + kActivityWindow;
  });
}

}  // namespace tidemark::server
