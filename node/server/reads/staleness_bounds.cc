#include "node/server/reads/staleness_bounds.h"

#include <algorithm>

namespace tidemark::server {
namespace {

bool AcceptsStale(const PendingRywRead& read) {
  return read.requirements.bounds->stale_if_error && read.staleness_bound() > Duration();
}

}  // namespace

StalenessBounds::StalenessBounds(const NodeView* node, Freshness* freshness,
                                 WaitingReads* waiting_reads)
    : node_(*node), freshness_(*freshness), reads_by_freshness_(waiting_reads->table()) {}

void StalenessBounds::OnReadArrived(PendingRywRead* read) {
  const Duration bound = *read->staleness_bound();
  const ReadRequirements& requirements = read->requirements;
  read->fresh_as_of = freshness_.RequiredFreshness(bound);
  const bool may_be_stale = AcceptsStale(*read);
  if (requirements.prefer_follower || node_.is_leader() || may_be_stale) {
    freshness_.KeepFreshFor(bound);
  }
  // Request a read index even if this read will not wait. Otherwise the node would never notice
  // that an outage has begun or ended.
  if (may_be_stale && !freshness_.IsFreshAsOf(read->fresh_as_of)) {
    freshness_.RequestFreshness(read->fresh_as_of);
    freshness_.StartOutageDetection();
  }
  // A linearizable read waits for the full request timeout, like a plain `read`, unless the client
  // asked for less. Other reads wait long enough for the request to the leader to be retried once.
  const bool fails_fast =
      requirements.max_wait || requirements.bounds->if_behind == protocol::IfBehind::kFail;
  if (bound == Duration() && !fails_fast) return;
  const Time deadline =
      node_.now() + requirements.max_wait.value_or(Duration()) + node_.retry_interval() * 2;
  read->deadlines.freshness_wait =
      may_be_stale ? std::max(deadline, freshness_.outage_starts_at()) : deadline;
}

bool StalenessBounds::MaybeAwaitFreshness(PendingRywRead* read) {
  if (!MayBeTooOld(*read) || !(read->requirements.prefer_follower || node_.is_leader())) {
    return false;
  }
  reads_by_freshness_.InsertOrUpdate(read, read->fresh_as_of);
  freshness_.RequestFreshness(read->fresh_as_of);
  if (AcceptsStale(*read)) freshness_.StartOutageDetection();
  return true;
}

bool StalenessBounds::MaybeAwaitOutage(const PendingRywRead& read) {
  if (!AcceptsStale(read) || read.requirements.prefer_follower || node_.is_leader()) return false;
  // A leader that answers the first forwarded request is not also asked for a read index.
  if (node_.leader().empty() || node_.now() > read.arrived_at) freshness_.StartOutageDetection();
  return true;
}

PendingRywRead* StalenessBounds::TakeFreshRead() {
  return reads_by_freshness_.TakeIf(
      [this](StepTime moment) { return freshness_.IsFreshAsOf(moment); });
}

std::optional<protocol::ReadBounds> StalenessBounds::BoundsIfStale(
    const PendingRywRead& read) const {
  if (!read.requirements.bounds->stale_if_error || !freshness_.in_outage()) return std::nullopt;
  return BoundsForStaleReply(*read.requirements.bounds, freshness_.FreshAsOf(), node_.now());
}

bool StalenessBounds::AwaitsReadIndex(const PendingRywRead& read) const {
  return reads_by_freshness_.Contains(&read) && MayBeTooOld(read) &&
         freshness_.AwaitsLeaderFor(read.fresh_as_of);
}

}  // namespace tidemark::server
