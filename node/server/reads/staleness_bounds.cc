#include "node/server/reads/staleness_bounds.h"

#include <algorithm>

namespace tidemark::server {
namespace {

bool AcceptsStale(const PendingRywRead& read) {
  return read.demand.bounds->stale_if_error && read.bound() > Duration();
}

}  // namespace

StalenessBounds::StalenessBounds(const NodeView* node, Freshness* freshness, WaitingReads* waiting)
    : node_(*node), freshness_(*freshness), by_freshness_(waiting->table()) {}

void StalenessBounds::Arrived(PendingRywRead* read) {
  const Duration bound = *read->bound();
  const Demand& demand = read->demand;
  read->fresh_as_of = freshness_.RequiredFreshness(bound);
  const bool may_be_stale = AcceptsStale(*read);
  if (demand.prefer_follower || node_.leads() || may_be_stale) freshness_.Expect(bound);
  // Request a read index even if this read will not wait. Otherwise the node would never notice
  // that an outage has begun or ended.
  if (may_be_stale && !freshness_.IsFreshAsOf(read->fresh_as_of)) {
    freshness_.Want(read->fresh_as_of);
    freshness_.DetectOutage();
  }
  // A linearizable read waits for the full request timeout, like a plain `read`, unless the client
  // asked for less. Other reads wait long enough for the request to the leader to be retried once.
  const bool fails_fast = demand.max_wait || demand.bounds->if_behind == protocol::IfBehind::kFail;
  if (bound == Duration() && !fails_fast) return;
  const Time end = node_.now() + demand.max_wait.value_or(Duration()) + node_.retry_interval() * 2;
  read->ends.for_freshness = may_be_stale ? std::max(end, freshness_.outage_at()) : end;
}

bool StalenessBounds::AwaitFreshness(PendingRywRead* read) {
  if (!MayBeTooOld(*read) || !(read->demand.prefer_follower || node_.leads())) return false;
  by_freshness_.Set(read, read->fresh_as_of);
  freshness_.Want(read->fresh_as_of);
  if (AcceptsStale(*read)) freshness_.DetectOutage();
  return true;
}

bool StalenessBounds::AwaitOutage(const PendingRywRead& read) {
  if (!AcceptsStale(read) || read.demand.prefer_follower || node_.leads()) return false;
  // A leader that answers the first forwarded request is not also asked for a read index.
  if (node_.leader().empty() || node_.now() > read.arrived) freshness_.DetectOutage();
  return true;
}

PendingRywRead* StalenessBounds::TakeFresh() {
  return by_freshness_.TakeIf([this](StepTime moment) { return freshness_.IsFreshAsOf(moment); });
}

std::optional<protocol::ReadBounds> StalenessBounds::BoundsIfStale(
    const PendingRywRead& read) const {
  if (!read.demand.bounds->stale_if_error || !freshness_.in_outage()) return std::nullopt;
  return StaleBounds(*read.demand.bounds, freshness_.FreshAsOf(), node_.now());
}

bool StalenessBounds::AwaitsReadIndex(const PendingRywRead& read) const {
  return by_freshness_.Has(&read) && MayBeTooOld(read) &&
         freshness_.AwaitsLeaderFor(read.fresh_as_of);
}

}  // namespace tidemark::server
