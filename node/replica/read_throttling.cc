// Delays the forwarding of reads while the link to the upstream is saturated.
#include <algorithm>
#include <utility>

#include "node/replica/read_handler.h"

namespace tidemark::replica {
namespace {

using Cause = server::LinkThrottle::Cause;

// The longest delay before a read from a downstream replica is forwarded or refused. That replica
// retries a refused read, but would close the connection after a longer silence.
constexpr Duration kMaxDelayForDownstreamRead = Duration::Millis(2'000);

Cause CauseOf(const server::ReadRequirements& requirements, ForwardReason reason) {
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
  return ForwardCauseFor(requirements);
}

}  // namespace

// Whether to leave the throttling of forwarded reads to the upstream. True if the upstream is a
// replica that is not streaming changes yet, for example because it is still loading. There is then
// no replication traffic on this link to protect. The local limit on bytes in flight still applies.
bool ReadHandler::UpstreamThrottlesReads() const {
  const Upstream* const route = upstreams_.forwarding_upstream();
  return !subscription_.has_received_page() && route != nullptr && route->status() &&
         route->status()->role == protocol::Role::kReplica;
}

// Returns whether the link throttle allows forwarding the read now. These reads are always allowed:
// - Test reads, such as health checks.
// - Long polls that have no start point yet. Their answer is short and urgent.
// - Long polls that may wait at the upstream, where they would block other reads if counted. A poll
//   forwarded because of lag may wait only after the upstream has reported no changes.
bool ReadHandler::AdmitToLink(PendingRequest* pending, const Read& read, ForwardReason reason) {
  pending->link_cost.reset();
  Cause cause = CauseOf(read.requirements, reason);
  const bool may_wait_upstream =
      pending->poll && (pending->poll->has_no_changes_yet || cause != Cause::kLocalLag);
  if (IsProbeRead(read.query) || pending->LacksStartPosition() || may_wait_upstream) return true;
  if (UpstreamThrottlesReads()) cause = Cause::kOnlyUpstream;
  forwarder_.CheckReadConnections();
  const server::LinkThrottle::ReadCost cost = link_throttle_.CostOf(read.query, cause);
  if (!link_throttle_.AdmitOrQueue(static_cast<uint64_t>(pending->number), cost,
                                   pending->arrived_at)) {
    return false;
  }
  pending->link_cost = cost;
  return true;
}

void ReadHandler::EnqueueThrottled(PendingRequest* pending, const Read& read,
                                   ForwardReason reason) {
  const Time now = store_.now();
  const auto request_id = static_cast<uint64_t>(pending->number);
  const protocol::ReadBounds& bounds = *read.requirements.bounds;
  const bool is_due_to_lag = reason == ForwardReason::kBehind || reason == ForwardReason::kStale;
  const Index min_index = is_due_to_lag ? *MinIndexAtReplica(store_, pending->request, read)
                                        : server::HighestSeenIndex(pending->request);
  if (reason == ForwardReason::kStale && !pending->poll && now >= freshness_.outage_at()) {
    if (const auto stale_bounds =
            server::BoundsForStaleReply(bounds, freshness_.FreshAsOf(), now)) {
      link_throttle_.CancelWaiting(request_id);
      return Serve(pending, read, min_index, *stale_bounds);
    }
  }
  Time give_up_at = pending->expires_at;
  if (pending->request.replica_hops > 0) {
    give_up_at = std::min(give_up_at, pending->arrived_at + kMaxDelayForDownstreamRead);
  }
  if (now >= give_up_at) {
    link_throttle_.CancelWaiting(request_id);
    return Refuse(pending, protocol::Reason::kTimedOut,
                  "must forward the read, and the link to its upstream has no room for it");
  }
  if (read.requirements.explain) {
    SetExplanation(protocol::Explanation::Decision::kWait, min_index, pending);
  }
  pending = Enqueue(pending, give_up_at);
  // Wake the throttled read as soon as the local copy can serve it.
  if (reason == ForwardReason::kBehind && min_index > store_.applied_index()) {
    by_index_.InsertOrUpdate(pending, min_index);
  }
  if (reason == ForwardReason::kStale) {
    by_freshness_.InsertOrUpdate(
        pending, pending->arrived_at - server::WithClockDriftMargin(*bounds.max_staleness));
  }
  if (reason == ForwardReason::kNoToken &&
      freshness_.ConfirmFreshAsOf(pending->confirm_as_of) == server::ConfirmationStatus::kPending) {
    by_confirmation_.InsertOrUpdate(pending, pending->confirm_as_of);
  }
}

void ReadHandler::ReleaseThrottledReads() {
  // If this replica has just started to leave throttling to its upstream, the reads that it has
  // throttled may now be forwarded. So decide again what to do with each waiting read.
  const bool was_upstream_throttling =
      std::exchange(is_upstream_throttling_, UpstreamThrottlesReads());
  if (is_upstream_throttling_ && !was_upstream_throttling) RedispatchAll();
  forwarder_.CheckReadConnections();
  while (const std::optional<uint64_t> request_id = link_throttle_.TakeReleasedRead()) {
    Redispatch(waiting_.Find(static_cast<int64_t>(*request_id)));
  }
}

}  // namespace tidemark::replica
