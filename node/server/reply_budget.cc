#include "node/server/reply_budget.h"

#include <algorithm>
#include <cstdint>

namespace tidemark::server {
namespace {

// While other request classes are active, scans, long polls and feeds to read replicas are each
// throttled to about 1/kTimeParts of the time.
constexpr int64_t kTimeParts = 3;
// A request class counts as active for this long after its last work.
constexpr Duration kActiveFor = Duration::Millis(100);
// The slowest assumed rate of sending replies. The time between two steps may include idle time, so
// a step is charged at most the time that its replies would take at this rate.
constexpr size_t kMinBytesPerMicrosecond = 250;

bool MayBeThrottled(RequestClass kind) {
  switch (kind) {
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
void AnswerBudget::BeginStep(Time now) {
  const Time last_step = now_;
  now_ = now;
  if (!interleaves_) return Refill(RequestClass::kRead);
  for (const RequestClass kind : kRequestClasses) {
    Account& account = accounts_[kind];
    if (account.spent > 0) account.active_at = last_step;
    if (account.spent >= bytes_per_step_) {
      const Duration max_cost{static_cast<int64_t>(account.spent / kMinBytesPerMicrosecond)};
      account.throttled_until = last_step + std::min(now - last_step, max_cost) * kTimeParts;
      ++account.turn;
    }
    account.spent = 0;
  }
  for (const RequestClass kind : kRequestClasses) {
    Account& account = accounts_[kind];
    account.throttled =
        MayBeThrottled(kind) && now < account.throttled_until && OthersAreActive(kind);
  }
}

bool AnswerBudget::OthersAreActive(RequestClass kind) const {
  return std::ranges::any_of(kRequestClasses, [&](RequestClass other) {
    const std::optional<Time>& active_at = accounts_[other].active_at;
    return other != kind && active_at && now_ < *active_at + kActiveFor;
  });
}

}  // namespace tidemark::server
