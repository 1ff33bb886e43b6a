// Delays the forwarding of reads while the link to the upstream is saturated.
#include <algorithm>
#include <utility>

#include "node/replica/read_handler.h"

namespace tidemark::replica {
namespace {

using Cause = server::LinkShare::Cause;

// The longest delay before a read from a downstream replica is forwarded or refused. That replica
// retries a refused read, but would close the connection after a longer silence.
constexpr Duration kLongestHoldForReplica = Duration::Millis(2'000);

Cause CauseOf(const server::Demand& demand, ForwardReason reason) {
  switch (reason) {
    case ForwardReason::kNoToken:
    case ForwardReason::kBehind:
    case ForwardReason::kStale:
    case ForwardReason::kNoCopy:
    case ForwardReason::kCompacted:
      break;
    case ForwardReason::kOtherPrefix:
    case ForwardReason::kOtherHistory:
    case ForwardReason::kLeaderPreferred:
      return Cause::kOnlyUpstream;
  }
  return CauseOfForward(demand);
}

}  // namespace

// Whether to leave the throttling of forwarded reads to the upstream. True if the upstream is a
// replica that is not streaming changes yet, for example because it is still loading. There is then
// no replication traffic on this link to protect. The local limit on bytes in flight still applies.
bool Reads::UpstreamLimitsReads() const {
  const Upstream* const route = upstreams_.route();
  return !subscription_.receives() && route != nullptr && route->status() &&
         route->status()->role == protocol::Role::kReplica;
}

// Returns whether the bandwidth limiter allows forwarding the read now. These reads are always
// allowed:
// - Test reads, such as health checks.
// - Long polls that have no start point yet. Their answer is short and urgent.
// - Long polls that may wait at the upstream, where they would block other reads if counted. A poll
//   forwarded because of lag may wait only after the upstream has reported no changes.
bool Reads::Admit(PendingRequest* open, const Read& read, ForwardReason reason) {
  open->cost.reset();
  Cause cause = CauseOf(read.demand, reason);
  const bool may_wait_upstream = open->poll && (open->poll->is_quiet || cause != Cause::kLag);
  if (IsProbe(read.query) || open->LacksPosition() || may_wait_upstream) return true;
  if (UpstreamLimitsReads()) cause = Cause::kOnlyUpstream;
  forwards_.CheckConnection();
  const server::LinkShare::Cost cost = share_.CostOf(read.query, cause);
  if (!share_.Admit(static_cast<uint64_t>(open->number), cost, open->arrived)) return false;
  open->cost = cost;
  return true;
}

void Reads::Hold(PendingRequest* open, const Read& read, ForwardReason reason) {
  const Time now = store_.now();
  const auto number = static_cast<uint64_t>(open->number);
  const protocol::ReadBounds& bounds = *read.demand.bounds;
  const bool is_about_copy = reason == ForwardReason::kBehind || reason == ForwardReason::kStale;
  const Index need =
      is_about_copy ? *NeedIn(store_, open->request, read) : server::SeenBy(open->request);
  if (reason == ForwardReason::kStale && !open->poll && now >= freshness_.outage_at()) {
    if (const auto stale = server::StaleBounds(bounds, freshness_.FreshAsOf(), now)) {
      share_.Cancel(number);
      return Serve(open, read, need, *stale);
    }
  }
  Time until = open->expires;
  if (open->request.hops > 0) until = std::min(until, open->arrived + kLongestHoldForReplica);
  if (now >= until) {
    share_.Cancel(number);
    return Refuse(open, protocol::Reason::kTimedOut,
                  "must forward the read, and the link to its upstream has no room for it");
  }
  if (read.demand.explain) Explain(protocol::Explanation::Decision::kWait, need, open);
  open = Enter(open, until);
  // Wake the held read as soon as the local copy can serve it.
  if (reason == ForwardReason::kBehind && need > store_.applied()) by_index_.Set(open, need);
  if (reason == ForwardReason::kStale)
    by_freshness_.Set(open, open->arrived - server::OnOwnClock(*bounds.max_staleness));
  if (reason == ForwardReason::kNoToken &&
      freshness_.Confirm(open->to_confirm) == server::Confirmation::kPending) {
    by_confirmation_.Set(open, open->to_confirm);
  }
}

void Reads::ReleaseHeld() {
  // If this replica has just started to leave throttling to its upstream, the reads that it was
  // holding back may now be forwarded. So decide again what to do with each waiting read.
  const bool limited_before = std::exchange(upstream_limited_reads_, UpstreamLimitsReads());
  if (upstream_limited_reads_ && !limited_before) DecideAll();
  forwards_.CheckConnection();
  while (const std::optional<uint64_t> next = share_.TakeNext())
    DecideAgain(waiting_.Find(static_cast<int64_t>(*next)));
}

}  // namespace tidemark::replica
